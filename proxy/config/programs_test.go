package config

import (
	"archive/zip"
	"bytes"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
	_ "time/tzdata" // for a machine without zones

	"rabbitonce/proxy/test/kit/must"
)

func parseWithBody(settings ...string) (cfg *Config, problems string) {
	required := []string{"QUEUES=orders", "RABBITMQ_URL=amqp://broker/", "REDIS_URL=redis://store/", "FORWARD_URL=http://shop/"}

	cfg, list := Parse(slices.Concat(required, settings))
	return cfg, strings.Join(Texts(list), "\n")
}

func TestAProgramWithLocalTimeNeedsAKnownZone(t *testing.T) {
	const local = `=jq:[0 | strflocaltime("%H")]`

	for zone, want := range map[string]string{
		"": "TZ is not set", "Europe/Atlantis": "is unknown", "CET-1CEST": "is unknown", ":/etc/localtime": "is unknown",
		"Local": "names no zone", ":": "names no zone",
	} {
		for _, name := range []string{
			"FORWARD_BODY", "QUEUE_ORDERS_FORWARD_BODY", "FORWARD_LOOKUP_BODY", "FORWARD_LOGIN_BODY", "FORWARD_LOGIN_ANSWER",
		} {
			_, problems := parseWithBody(name+local, "TZ="+zone)
			must.Contain(t, problems, name+": the program uses local time", want)
		}

		_, problems := parseWithBody(`FORWARD_BODY=jq:[0 | strftime("%H"), "localtime"]`, "TZ="+zone)
		must.Equal(t, "the problems of another program", "", problems)
	}

	for zone, want := range map[string]string{"Europe/Rome": `["01"]`, ":Asia/Tokyo": `["09"]`, "UTC": `["00"]`} {
		cfg, problems := parseWithBody("FORWARD_BODY"+local, "TZ="+zone)
		must.Equal(t, "the problems", "", problems)

		body, err := cfg.Queues[0].Forward.Template.Render(nil, nil, nil)
		must.Succeed(t, err)
		must.Equal(t, zone, want, string(body))
	}
}

func TestAZoneThatTheHostLacksComesFromTheImagesArchive(t *testing.T) {
	// Version 1 of RFC 8536: a header that counts one type and four characters, that type with 3,600 seconds, and its name.
	zone := "TZif" + strings.Repeat("\x00", 32) + "\x00\x00\x00\x01\x00\x00\x00\x04" + "\x00\x00\x0e\x10\x00\x00" + "ATL\x00"

	var content bytes.Buffer
	archive := zip.NewWriter(&content)
	file, err := archive.Create("Europe/Atlantis")
	must.Succeed(t, err)
	_, err = file.Write([]byte(zone))
	must.Succeed(t, err)
	must.Succeed(t, archive.Close())

	path := filepath.Join(t.TempDir(), "zoneinfo.zip")
	must.Succeed(t, os.WriteFile(path, content.Bytes(), 0o600))

	loaded, err := loadZone("Europe/Atlantis", path)
	must.Succeed(t, err)
	must.Equal(t, "the time", "01:00 ATL", time.Unix(0, 0).In(loaded).Format("15:04 MST"))
}

func TestAnInvalidPatternWarnsAtTheStartAndADifferenceIsOnlyNoted(t *testing.T) {
	cfg, problems := parseWithBody(`FORWARD_BODY=jq:[test("\\w"), test("a"; "x")]`)

	must.Equal(t, "the problems", "", problems)
	must.Contain(t, strings.Join(cfg.Warnings, "\n"), "FORWARD_BODY: at line 1, column 18", "Go does not know")
	must.Omit(t, strings.Join(cfg.Warnings, "\n"), "ASCII")
	must.Contain(t, strings.Join(cfg.Notes, "\n"), "FORWARD_BODY: at line 1, column 5", `\p{L}`)
}
