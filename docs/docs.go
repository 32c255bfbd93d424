// Package docs holds the pages that the program itself shows, so docs must stay in the image's build context.
package docs

import _ "embed"

// Configuration is configuration.md: what the command config says of each variable.
//
//go:embed configuration.md
var Configuration string
