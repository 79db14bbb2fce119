package strictmode

import "testing"

func TestTheVariableIsOnlyADefault(t *testing.T) {
	for _, c := range []struct {
		variable, setting string
		isOn, fails       bool
	}{
		{"", "", false, false}, {"0", "", false, false}, {"False", "", false, false},
		{"1", "", true, false}, {"1\r", "", true, false}, {"TRUE", "", true, false},
		{"1", "false", false, false}, {"0", " True", true, false},
		{"yes", "", false, true},
	} {
		t.Setenv(Variable, c.variable)
		properties := map[string]string{}
		if c.setting != "" {
			properties[Setting] = c.setting
		}
		if err := ApplyVariable(properties); IsOn(properties) != c.isOn || (err != nil) != c.fails {
			t.Errorf("%+v: got %v, %v", c, properties, err)
		}
	}
}
