package console

import (
	"errors"
	"net"
	"net/http"

	"github.com/oncelog/oncelog/internal/httpaccess"
)

// protect sets the security headers that keep browsers from running, framing or sniffing a response. The handler of the
// console's HTML page overrides the content security policy with its own.
func protect(h http.Header) {
	h.Set("Content-Security-Policy", "default-src 'none'; frame-ancestors 'none'")
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("Referrer-Policy", "no-referrer")
	h.Set("Cross-Origin-Resource-Policy", "same-origin")
	h.Set("Cross-Origin-Opener-Policy", "same-origin")
	h.Set("Cache-Control", "no-cache") // revalidated each time; an ETag makes that cheap
}

// guard checks a request's host, origin and token, and reports whether it may be served. If not, it has written an
// error or a redirect.
func (s *Server) guard(w http.ResponseWriter, r *http.Request) bool {
	err := httpaccess.Check(r, s.cfg.Token)
	switch {
	case errors.Is(err, httpaccess.ErrHost):
		fail(w, http.StatusMisdirectedRequest, err.Error())
	case errors.Is(err, httpaccess.ErrOrigin):
		fail(w, http.StatusForbidden, err.Error())
	case s.hasTokenInAddress(r):
		keepToken(w, r, s.cfg.Token)
	case err != nil:
		w.Header().Set("WWW-Authenticate", "Bearer")
		fail(w, http.StatusUnauthorized, err.Error()+": open /?token=TOKEN, or send the header Authorization: Bearer TOKEN")
	default:
		return true
	}
	return false
}

// hasTokenInAddress reports whether r is GET / with the correct ?token=, as in the address that the server prints.
func (s *Server) hasTokenInAddress(r *http.Request) bool {
	return s.cfg.Token != "" && r.Method == http.MethodGet && r.URL.Path == "/" && httpaccess.Equal(r.URL.Query().Get("token"), s.cfg.Token)
}

// keepToken makes a browser store the token in a cookie, and redirects it to the address without the token.
func keepToken(w http.ResponseWriter, r *http.Request, token string) {
	name := httpaccess.Cookie
	if _, port, err := net.SplitHostPort(r.Host); err == nil {
		name += "_" + port
	}
	http.SetCookie(w, &http.Cookie{Name: name, Value: token, Path: "/", HttpOnly: true, SameSite: http.SameSiteStrictMode})
	http.Redirect(w, r, "/", http.StatusSeeOther)
}
