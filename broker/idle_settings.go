package broker

import (
	"time"

	"github.com/oncelog/oncelog/broker/internal/settings"
)

// IdleSettings are the settings of a test's wait until its service is idle. The broker itself does not use them.
type IdleSettings struct {
	Quiet  time.Duration // oncelog.idle.quiet.ms
	Ignore []string      // oncelog.idle.ignore
}

// IdleSettingsOf returns the IdleSettings in the properties of a broker.
func IdleSettingsOf(properties map[string]string) (IdleSettings, error) {
	s, err := settings.New(properties, nil, nil, nil)
	if err != nil {
		return IdleSettings{}, err
	}
	return IdleSettings{s.IdleQuiet, s.IdleIgnore}, nil
}
