// Package fastcgi speaks FastCGI to php-fpm: it encodes a request, reads the answer, and recognises PHP's own errors in
// it.
//
// The protocol is specified at https://fastcgi-archives.github.io/FastCGI_Specification.html, and its parameters in RFC
// 3875.
//
// A connection carries one request. A kept one would hold a worker of php-fpm, and the next request on it would wait
// for a script that goes on after fastcgi_finish_request.
//
// Only the end record completes an answer. Hanging up earlier would end the script at its next output.
// The library gofast is not used, because it ends an answer in the same way for the end record and for a broken
// connection.
//
// With cgi.fix_pathinfo=0, php-fpm itself answers a route that equals its ping.path or pm.status_path, unless that is
// the usual /ping or /status. So a service's routes must differ from those.
package fastcgi
