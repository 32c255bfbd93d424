// Package falsesuccess recognises an answer that has a status of success, but looks like an error: a login or
// maintenance page, PHP's fatal error, or an error in JSON, XML or plain text.
//
// [Answer.Signs] says what an answer shows, and package forward what follows. It keeps no state, so every replica judges
// alike from its first message on, and it does not allocate for an ordinary success.
// A sign is a guess, so it makes an outcome unknown, and never a failure.
package falsesuccess
