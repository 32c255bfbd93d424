package forward

import (
	"testing"
	"time"
)

func TestOnlyTheTokensOfAPathAreHidden(t *testing.T) {
	for raw, want := range map[string]string{
		"https://hooks/services/T01/B02/a1B2c3D4e5F6g7H8":                "https://hooks/services/T01/B02/***",
		"https://hooks/a1B2c3D4e5F6g7H8/":                                "https://hooks/***/",
		"https://hooks/a1B2c3D4e5F6g7H8{id}":                             "https://hooks/***{id}",
		"unix:/run/php8.2-fpm-shop.sock:/a1B2c3D4e5F6g7H8":               "unix:/run/php8.2-fpm-shop.sock:/***",
		"fastcgi://php/releases/20260131120000-a/i.php/a1B2c3D4e5F6g7H8": "fastcgi://php/releases/20260131120000-a/i.php/***",

		"http://shop-eu-central-1.internal/api/2024-01-31/incoming-order-events": "",
		"http://shop/{header:x-b3-parent-span}":                                  "",
		"http://shop/gepr%C3%BCfte-bestellungen":                                 "",
	} {
		if want == "" {
			want = raw
		}

		wantEqual(t, "the setting", want, HidePathSecrets(raw))
		wantEqual(t, "the target", want, targetOf(t, raw, "orders"))
	}
}

func TestAQueuesNameInAPathIsNoToken(t *testing.T) {
	wantEqual(t, "the target", "http://shop/orders.created.v2", targetOf(t, "http://shop/{queue}", "orders.created.v2"))
}

func targetOf(t *testing.T, raw, queue string) string {
	client, err := New(Config{URL: raw, Timeout: time.Minute, Concurrency: 1, OnUnknown: UnknownDeadLetter}, queue)
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()

	return client.Target()
}
