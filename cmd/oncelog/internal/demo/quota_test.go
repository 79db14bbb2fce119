package demo

import "testing"

// The quota demo also has its expected outcome on three brokers, where any of them may lead the partition and so each
// must know the client's quota before the upload.
func TestEachBrokerKnowsTheQuota(t *testing.T) {
	trio := quota
	trio.Needs.Brokers = 3
	s, err := open(t.Context(), &trio, &Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer func() {
		if err := s.close(); err != nil {
			t.Error(err)
		}
	}()
	if err := s.Play(t.Context(), trio.Scenes...); err != nil {
		t.Fatal(err)
	}
	for _, wrong := range s.failed {
		t.Error(wrong)
	}
}
