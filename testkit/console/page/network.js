// The transport between the page and its server. The playground, whose brokers run in the same tab, replaces this file.

// request sends a request, like fetch.
export const request = (path, options) => fetch(path, options)

// listen returns an EventSource that follows server-sent events until it is closed.
export const listen = path => new EventSource(path)

// place returns the header's note on where the brokers run. Here it is null, since they run on the page's own server.
export const place = () => null
