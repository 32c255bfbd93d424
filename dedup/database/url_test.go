package database

import (
	"fmt"
	"net/url"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"

	"rabbitonce/dedup/secure"
)

// summary is dialect, login, hosts and database, and then whatever else is set.
func (t *target) summary() string {
	var hosts []string
	for _, h := range t.hosts {
		hosts = append(hosts, h.address(t.dialect))
	}
	text := fmt.Sprintf("%s %s:%s %s %s", t.dialect, t.user, t.password, strings.Join(hosts, ","), t.database)
	for _, p := range append([]parameter{
		{"schema", t.schema}, {"tls", t.tls.mode.String()}, {"ca", t.tls.ca}, {"cert", t.tls.cert}, {"key", t.tls.key},
	}, t.libpq...) {
		if p.value != "" {
			text += " " + p.name + "=" + p.value
		}
	}
	return text
}

func TestURLsOfFrameworks(t *testing.T) {
	const pg, my = "postgres u:p db:5432 shop", "mysql u:p db:3306 shop"
	for _, c := range [][2]string{
		{"postgresql+psycopg2://u:p@db/shop", pg},
		{"postgis://u:p@db/shop?pool=5&encoding=unicode&prepared_statements=false", pg},
		{"pdo-pgsql://u:p@db/shop?serverVersion=16&charset=utf8", pg},
		{"postgresql://u:p@db/shop?schema=Tenant&pgbouncer=true&connection_limit=1&pool_timeout=0", pg + " schema=Tenant"},
		{"jdbc:postgresql://db/shop?user=u&password=p&currentSchema=Tenant&tcpKeepAlive=true", pg + " schema=tenant"},
		{"jdbc:postgresql://db/shop?user=u&password=p&currentSchema=a,b&ApplicationName=x+y", pg + " search_path=a,b application_name=x y"},
		{"jdbc:postgresql://db/shop?user=u@azure&password=p@ss==", "postgres u@azure:p@ss== db:5432 shop"},
		{"postgres://u:p@db/shop?options=-c%20role=a+b&statement_timeout=5&app.Tenant=7", pg + " options=-c role=a+b statement_timeout=5 app.Tenant=7"},
		{"postgres://u:p@db/shop?options=-c+search_path%3Dapp+-c+role%3Da%2Bb", pg + " options=-c search_path=app -c role=a+b"},
		{"postgres://u:p@db/shop?prepare=false&query_timeout=5&max=10&workaround=supabase-pooler.vercel", pg},
		{"postgres://u:p@db/shop/", pg},
		{"postgres://u:p@db/shop%2F", pg + "/"},
		{"postgres://u:p@a:1,b,[::1]:3/shop?target_session_attrs=any", "postgres u:p a:1,b:5432,[::1]:3 shop"},
		{"postgres://u:p@/shop?host=a,b&port=1,2", "postgres u:p a:1,b:2 shop"},
		{"postgresql+asyncpg://u:p@/shop?host=a:1&host=b:2", "postgres u:p a:1,b:2 shop"},
		{"postgres://u:p@ignored:7/shop?host=/cloudsql/a:b:c", "postgres u:p [/cloudsql/a:b:c]:7 shop"},
		{"postgres://u:p@%2Frun%2Fpostgresql/shop", "postgres u:p /run/postgresql:5432 shop"},
		{"postgresql+pg8000://u:p@/shop?unix_sock=/run/pg/.s.PGSQL.7", "postgres u:p /run/pg:7 shop"},
		{"postgres://u:[a]{b}^ |:+%40@db/shop", "postgres u:[a]{b}^ |:+@ db:5432 shop"},
		{"mysql2://u:p@db/shop?pool=5&reconnect=true", my},
		{"mariadb://u:p@db/shop?serverVersion=8&charset=utf8mb4&schema=x", my},
		{"mysql://u:p@tcp(db:3306)/shop?parseTime=true", my},
		{"jdbc:mariadb:sequential://a,b:2/shop?user=u&password=p&allowPublicKeyRetrieval=true", "mysql u:p a:3306,b:2 shop"},
		{"mysql+pymysql://u:p@/shop?unix_socket=/run/my.sock", "mysql u:p /run/my.sock shop"},
		{"mysql://u:p@localhost:3306/shop?socket=(/run/my.sock)", "mysql u:p /run/my.sock shop"},

		{"postgres://u:p@db/shop?sslmode=prefer&sslaccept=accept_invalid_certs", pg + " tls=prefer"},
		{"postgres://u:p@db/shop?ssl=true", pg + " tls=require"},
		{"postgres://u:p@db/shop?sslrootcert=a", pg + " ca=a"},
		{"postgres://u:p@db/shop?sslmode=no-verify", pg + " tls=require"},
		{"postgres://u:p@db/shop?sslmode=require&channel_binding=require", pg + " tls=require channel_binding=require"},
		{"postgres://u:p@db/shop?sslmode=require&sslcert=a&sslaccept=strict", pg + " tls=verify-full ca=a"},
		{"jdbc:postgresql://u:p@db/shop?ssl=true", pg + " tls=verify-full"},
		{"jdbc:postgresql://u:p@db/shop?ssl=true&sslmode=require", pg + " tls=require"},
		{"jdbc:postgresql://u:p@db/shop?ssl=true&sslfactory=org.postgresql.ssl.NonValidatingFactory", pg + " tls=require"},
		{"mysql://u:p@db/shop?ssl-mode=REQUIRED", my + " tls=require"},
		{"mysql://u:p@db/shop?sslMode=VERIFY_IDENTITY&enabledTLSProtocols=TLSv1.2", my + " tls=verify-full"},
		{"mysql://u:p@db/shop?ssl_ca=a&ssl_cert=b&ssl_key=c", my + " tls=verify-ca ca=a cert=b key=c"},
		{`mysql://u:p@db/shop?ssl={"rejectUnauthorized":true}`, my + " tls=verify-full"},
		{"mysql://u:p@db/shop?sslrootcert=system", my + " tls=verify-full ca=system"},
		{"mysql://u:p@db/shop?tls=true&sslrootcert=a", my + " tls=verify-full ca=a"},
		{"mysql://u:p@db/shop?tls=skip-verify", my + " tls=require"},
		{"mysql://u:p@db/shop?tls=preferred", my + " tls=prefer"},
		{"mysql://u:p@db/shop?tls=false", my + " tls=disable"},
		{"jdbc:mysql://u:p@db/shop?useSSL=true&verifyServerCertificate=false", my + " tls=require"},
		{"jdbc:mysql://u:p@db/shop?useSSL=false&sslMode=VERIFY_CA", my + " tls=verify-ca"},
		{"jdbc:mariadb://u:p@db/shop?useSsl=true", my + " tls=verify-full"},
	} {
		if got, err := parseURL(c[0]); err != nil || got.summary() != c[1] {
			t.Errorf("%s:\n got %s (%v)\nwant %s", c[0], got.summary(), err, c[1])
		}
	}
}

func TestSSLTrueIsNoWeakerThanTheEnvironment(t *testing.T) {
	t.Setenv("PGSSLMODE", "verify-full")
	for query, want := range map[string]tlsMode{"ssl=true": tlsVerifyFull, "ssl=true&sslmode=require": tlsRequire} {
		if got, err := parseURL("postgres://u:p@db/shop?" + query); err != nil || got.tls.mode != want {
			t.Errorf("%s: %v (%v), want %v", query, got.tls.mode, err, want)
		}
	}
}

func TestRefusedURLs(t *testing.T) {
	for _, c := range [][2]string{
		{"", "is required"},
		{"jdbc:sqlserver://db;password=hunter2", "unsupported scheme"},
		{"jdbc:mysql+srv://u:hunter2@db/shop", "unsupported scheme"},
		{"jdbc:mysql://db/shop", "names no user"},
		{"postgres://u:hunter2@db:5432", "names no database"},
		{"mysql://u:hunter2@db/", "names no database"},
		{"mysql://u:hunter2/shop", "malformed"},
		{"mysql://u:1/x?y=hunter2@db/shop", "percent-encode"},
		{"mysql://u:x@hunter2/y?z=@db/shop", "percent-encode"},
		{"mysql://u@db/shop?password=x&hunter2", "percent-encode"},
		{"mysql://u:hunter2@db/shop?charset=utf8mb4?tls=true", "write &"},
		{"postgres://u:hunter2@db/shop?charset=utf8?sslmode=verify-full", "write &"},
		{"jdbc:postgresql://db/shop?user=app;password=hunter2", "write &"},
		{"mysql://u:hunter2@db:70000/shop", "malformed"},
		{"mysql://u:hunter2@db/shop?socket=my.sock", "relative path"},
		{"mysql://u:hunter2@db/shop?ssl-mode=hunter2", "ssl-mode is invalid"},
		{"mysql://u:hunter2@db/shop?ssl=Amazon%20RDS", "ssl is invalid"},
		{"mysql://u:hunter2@db/shop?slmode=REQUIRED", "slmode may ask for TLS"},
		{"mysql://u@db/shop?trustCertificateKeyStorePassword=hunter2", "may ask for TLS"},
		{"mysql://u:hunter2@db/shop?tlsVersions=TLSv1.3", "may ask for TLS"},
		{"mysql://u:hunter2@db/shop?sslkey=doc.go", "needs both"},
		{"postgres://u:hunter2@db/shop?sslcrl=a", "sslcrl may ask for TLS"},
		{"postgres://u:hunter2@db/shop?gssencmode=require", "may ask for TLS"},
		{"postgres://u:hunter2@db/shop?connect_timeout=x", "connect_timeout"},
		{"postgres://u:hunter2@a,b,c/shop?port=1,2", "malformed"},
	} {
		_, err := Config{Variable: "THE_URL", URL: secure.Secret(c[0])}.Locate()
		if got := fmt.Sprint(err); !strings.HasPrefix(got, "THE_URL: ") || !strings.Contains(got, c[1]) || strings.Contains(got, "hunter2") {
			t.Errorf("%s: %s, want %q and no password", c[0], got, c[1])
		}
	}
}

// A password is either read whole or refused, and an encoded one always reaches the driver.
func FuzzPassword(f *testing.F) {
	for _, seed := range []string{"", "[]{}^", "@", "/", "?", "#", "%", "%41", `\' host='x`, "1/x?y=", "@a/b?c=", ":,(", "\n"} {
		f.Add(seed, seed)
	}
	f.Fuzz(func(t *testing.T, front, back string) {
		const marker = "hunter2"
		password := front + marker + back
		if strings.Contains(strings.NewReplacer("-", "", "_", "").Replace(strings.ToLower(password)), "user") || strings.Contains(password, "\x00") {
			return // "1/x?user=" continues a URL that has its login in the parameters
		}
		for _, scheme := range []string{"postgres", "jdbc:mysql"} {
			raw := scheme + "://u:" + password + "@db/shop"
			at, err := Config{URL: secure.Secret(raw)}.Locate()
			if strings.Contains(fmt.Sprint(at, err), marker) || err == nil && (at.Database != "shop" || !strings.HasPrefix(at.Hosts, "db:")) {
				t.Fatalf("%q gives %+v, %v", raw, at, err)
			}
		}
		parsed, err := parseURL("postgres://" + url.UserPassword("u", password).String() + "@db/shop")
		if err != nil {
			t.Fatalf("%q: %v", password, err)
		}
		if cfg, err := pgconn.ParseConfig(parsed.libpqString(parsed.hosts[0])); err != nil || cfg.Password != password || cfg.Host != "db" {
			t.Fatalf("%q reaches the driver as %+v, %v", password, cfg, err)
		}
	})
}

// No other parameter weakens one that asks for TLS.
func FuzzTLSIsNeverDropped(f *testing.F) {
	for _, seed := range []string{"", "sslmode=disable", "useSSL=false", "tls=preferred", "sslaccept=accept_invalid_certs", "ssl=0&x=y", "sslmode="} {
		f.Add(seed, seed)
	}
	asks := map[string]tlsMode{
		"ssl=true": tlsRequire, "useSSL=true": tlsRequire, "requireSSL=true": tlsRequire, "ssl-mode=REQUIRED": tlsRequire, "ssl_ca=a": tlsRequire,
		"sslmode=verify-ca": tlsVerifyCA, "verifyServerCertificate=true": tlsVerifyCA, "tls=true": tlsVerifyFull, "sslaccept=strict": tlsVerifyFull,
	}
	f.Fuzz(func(t *testing.T, front, back string) {
		for ask, least := range asks {
			for _, scheme := range []string{"postgres", "jdbc:postgresql", "mysql", "jdbc:mariadb"} {
				text := scheme + "://u:p@db/shop?" + front + "&" + ask + "&" + back
				got, err := parseURL(text)
				if err == nil && (got.tls.mode < least || parameters(got.libpq).hasAny("sslmode", "host", "password")) {
					t.Fatalf("%q gives %s", text, got.summary())
				}
			}
		}
	})
}

func TestQuotedNames(t *testing.T) {
	for want, got := range map[string]string{
		`"a""b"`:     Location{Dialect: PostgreSQL}.Table("", `a"b`),
		`"url"."T"`:  Location{Dialect: PostgreSQL, Schema: "url"}.Table("", "T"),
		`"own"."T"`:  Location{Dialect: PostgreSQL, Schema: "url"}.Table("own", "T"),
		"`s`.`a``b`": Location{Dialect: MySQL}.Table("s", "a`b"),
	} {
		if got != want {
			t.Errorf("%s, want %s", got, want)
		}
	}
}
