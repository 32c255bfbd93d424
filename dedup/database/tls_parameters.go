package database

import (
	"fmt"
	"regexp"
	"strings"
)

// tlsModes maps the normalized spellings of libpq, MySQL, MariaDB and their drivers to a mode.
var tlsModes = map[string]tlsMode{
	"disable":        tlsDisable,
	"disabled":       tlsDisable,
	"none":           tlsDisable,
	"allow":          tlsAllow,
	"prefer":         tlsPrefer,
	"preferred":      tlsPrefer,
	"require":        tlsRequire,
	"required":       tlsRequire,
	"noverify":       tlsRequire,
	"skipverify":     tlsRequire,
	"trust":          tlsRequire,
	"verifyca":       tlsVerifyCA,
	"verifyfull":     tlsVerifyFull,
	"verifyidentity": tlsVerifyFull,
}

// booleans maps the spellings of on and off to their value.
var booleans = map[string]bool{
	"true":  true,
	"1":     true,
	"yes":   true,
	"on":    true,
	"false": false,
	"0":     false,
	"no":    false,
	"off":   false,
}

// libpqTLSNames has the TLS parameters that PostgreSQL's driver handles itself. It maps each key to the driver's name.
var libpqTLSNames = map[string]string{
	"sslpassword":    "sslpassword",
	"sslcertmode":    "sslcertmode",
	"sslnegotiation": "sslnegotiation",
	"sslsni":         "sslsni",
	"channelbinding": "channel_binding",
}

// tlsKeyPattern matches the keys that may ask for encryption or verification, including misspelt keys.
var tlsKeyPattern = regexp.MustCompile(`ssl|sll|tls|tsl|cert|encrypt|secure|trust|verif|cipher|x509|fingerprint|` +
	`keystore|pubkey|publickeyfile|socketfactory|driveroptions|requirepeer|channelbinding|gssenc|` +
	`^(ca|key)(file|path)?$`)

// isAboutTLS reports whether a parameter with this normalized name may ask for encryption or verification.
func isAboutTLS(key string) bool {
	return tlsKeyPattern.MatchString(key) || key == "rejectunauthorized"
}

// applyTLSParameter follows a parameter about TLS, or returns an error. It ignores only a parameter that is empty or
// asks for what is true anyway.
func (t *target) applyTLSParameter(param parameter) error {
	key := param.key()
	value := normalize(strings.ReplaceAll(param.value, " ", ""))
	if value == "" || holdsByDefault(key, value) {
		return nil
	}

	if name, ok := libpqTLSNames[key]; ok && t.dialect == PostgreSQL {
		t.passToLibpq(name, param.value)
		return nil
	}

	switch key {
	case "sslmode", "tlsmode":
		return t.tls.applyMode(param, value)

	case "ssl", "tls", "usessl":
		return t.applyTLSSwitch(param, value)

	case "sslrootcert", "sslca", "serversslcert":
		t.tls.ca = param.value
		knownToLibpq := key == "sslrootcert" && t.dialect == PostgreSQL // the driver decides how far to verify
		if !knownToLibpq {
			t.tls.imply(tlsVerifyCA)
		}

	case "sslcert":
		t.tls.cert = param.value

	case "sslkey":
		t.tls.key = param.value

	default:
		supported := t.tls.applyVerification(key, value, t.dialect)
		if !supported {
			return unsupportedTLS(param)
		}
	}

	return nil
}

// holdsByDefault reports whether a TLS parameter needs no action from us. The key and the value are normalized.
func holdsByDefault(key, value string) bool {
	switch key {
	case "gssencmode":
		return value == "disable" || value == "prefer"
	case "sslminprotocolversion", "enabledtlsprotocols", "tlsversions", "tlsversion":
		return strings.Contains(value, "tlsv1.2") // Go speaks TLS 1.2 and later
	case "trustservercertificate":
		return value == "false"
	case "sslcompression": // asks for neither encryption nor verification
		return true
	default:
		return false
	}
}

// applyMode demands the mode that a parameter names. value is the parameter's normalized value.
func (o *tlsOptions) applyMode(param parameter, value string) error {
	mode, known := tlsModes[value]
	if !known {
		return fmt.Errorf("%s is invalid: write sslmode=disable, prefer, require, verify-ca or verify-full", param.name)
	}

	o.demand(mode)
	return nil
}

// applyTLSSwitch applies the parameter ssl, tls or useSSL. Depending on the client that the URL was written for, the
// normalized value is a JSON object, the name of a mode, or a boolean.
func (t *target) applyTLSSwitch(param parameter, value string) error {
	on, isBoolean := booleans[value]

	switch {
	case value == `{"rejectunauthorized":true}`:
		t.tls.demand(tlsVerifyFull)
	case value == `{"rejectunauthorized":false}`:
		t.tls.demand(tlsRequire)

	case !isBoolean:
		if value == "skipverify" {
			t.tls.unverified = true
		}
		return t.tls.applyMode(param, value)

	case on:
		t.turnTLSOn(param.key())
	default:
		t.tls.demand(tlsDisable)
	}

	return nil
}

// turnTLSOn applies ssl=true, tls=true or useSSL=true. It verifies as much as the client that the URL was written for.
func (t *target) turnTLSOn(key string) {
	forLibpq := t.dialect == PostgreSQL && !t.isJDBC()
	forMySQLConnectorJ := key == "usessl" && !strings.Contains(t.scheme, "mariadb")

	switch {
	case key == "tls": // Go's MySQL driver, which verifies fully
		t.tls.demand(tlsVerifyFull)
	case forLibpq, forMySQLConnectorJ: // these clients encrypt, but do not verify
		t.tls.imply(tlsRequire)
	default:
		t.tls.imply(tlsVerifyFull)
	}
}

// applyVerification applies a parameter with which some client demands or waives the verification of the server.
// The key and the value are normalized. It returns false if either is unknown.
func (o *tlsOptions) applyVerification(key, value string, dialect Dialect) (supported bool) {
	on, isBoolean := booleans[value]

	switch {
	case isBoolean && on:
		return o.applyEnabledFlag(key)
	case isBoolean:
		return o.applyDisabledFlag(key)

	case key == "sslaccept" && value == "strict":
		o.demand(tlsVerifyFull)
	case key == "sslaccept" && value == "acceptinvalidcerts":
		o.unverified = true
		if dialect == MySQL { // for PostgreSQL, sslmode says whether to encrypt
			o.imply(tlsRequire)
		}
	case key == "sslfactory" && strings.HasSuffix(value, ".nonvalidatingfactory"):
		o.unverified = true

	default:
		return false
	}

	return true
}

// applyEnabledFlag applies a boolean TLS parameter that is on. It returns false if the key is unknown.
func (o *tlsOptions) applyEnabledFlag(key string) (supported bool) {
	switch key {
	case "requiressl":
		o.demand(tlsRequire)
	case "verifyservercertificate", "sslverifycert":
		o.demand(tlsVerifyCA)
	case "sslverifyidentity", "sslcheckhostname", "sslverifyservercert", "rejectunauthorized":
		o.demand(tlsVerifyFull)
	case "trustservercertificate":
		o.unverified = true
	default:
		return false
	}

	return true
}

// applyDisabledFlag applies a boolean TLS parameter that is off. It returns false if the key is unknown.
func (o *tlsOptions) applyDisabledFlag(key string) (supported bool) {
	switch key {
	case "verifyservercertificate", "sslverifycert", "rejectunauthorized":
		o.unverified = true
		return true
	case "requiressl", "sslverifyidentity", "sslcheckhostname", "sslverifyservercert":
		return true // these neither demand nor waive anything
	default:
		return false
	}
}

// checkSafeToIgnore returns an error if a parameter that would be ignored has a value that demands TLS, such as
// verify-full. The parameter's name may then be misspelt.
func checkSafeToIgnore(param parameter) error {
	mode := tlsModes[normalize(param.value)]
	if mode >= tlsRequire {
		return unsupportedTLS(param)
	}
	return nil
}

// unsupportedTLS returns the error for a parameter about TLS that cannot be followed.
func unsupportedTLS(param parameter) error {
	return fmt.Errorf("the parameter %s may ask for TLS, and is not supported: replace it by sslmode=verify-full, "+
		"with sslrootcert=FILE for a private CA, and sslcert=FILE&sslkey=FILE for a client certificate", param.name)
}
