package auth

import (
	"strings"
	"testing"
)

func TestADamagedCertificateIsAnError(t *testing.T) {
	whole := testFile(t, "ca.pem")
	if _, err := pemPool([]byte("# two CAs\n" + whole + whole)); err != nil {
		t.Fatal(err)
	}
	for name, damaged := range map[string]string{
		"one character":   whole[:100] + whole[101:],
		"four characters": whole[:100] + whole[104:],
		"the first line":  whole[1:],
		"the last line":   whole[:strings.Index(whole, "-----END")],
	} {
		for _, text := range []string{damaged + whole, whole + damaged} {
			if _, err := pemPool([]byte(text)); err == nil || !strings.Contains(err.Error(), "damaged") {
				t.Errorf("without %s: %v", name, err)
			}
		}
	}
}
