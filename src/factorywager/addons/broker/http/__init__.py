"""Forward HTTP requests. `exchange` applies the rules to one, for `forwarding` (HTTP/1.1) and for `http2`."""
