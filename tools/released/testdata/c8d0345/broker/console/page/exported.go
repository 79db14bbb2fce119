package page

import http "net/http"

func Handler() http.Handler { panic(0) }
