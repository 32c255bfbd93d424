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
//
// A stopped php-fpm is unreachable, and a missing script is a failure. A fatal error with a status that counts as
// success is an unknown outcome if rabbitonce sees the error. rabbitonce sees a fatal error if PHP displays it, or logs
// it over FastCGI. The latter needs log_errors and fastcgi.logging on, and error_log unset. Behind a web server, or if
// the script has set the header Delivery-Action, the error does not change the outcome.
//
// A queue is held while php-fpm lacks the script. With cgi.fix_pathinfo=0, or for a script that exists but cannot be
// read, that needs a health path which runs the same script.
package fastcgi
