package brokertest

import "testing"

// Attach is like Run for a program inside the test's process. obey has the duties of service.Owner.Obey.
func (s *Server) Attach(t testing.TB, name string, obey obeyFunc) {
	t.Helper()
	s.attach(t, name, func() (obeyFunc, error) { return obey, nil })
}
