package config

import (
	"fmt"
	"io"
	"net/url"
	"os"
	"reflect"
	"regexp"
	"strings"

	"rabbitonce/dedup/secure"
	"rabbitonce/docs"
)

// setting is a variable as the command shows it.
type setting struct {
	Name     string     `json:"name"`
	Default  string     `json:"default"` // in words where it is no fixed value
	Meaning  string     `json:"meaning"`
	PerQueue bool       `json:"per_queue"`
	Set      *SetValue  `json:"set,omitempty"`    // what holds for all queues that have no value of their own
	Queues   []SetValue `json:"queues,omitempty"` // queues that have one
}

// setValue is what the environment sets a variable to.
type SetValue struct {
	Queue string `json:"queue,omitempty"`
	By    string `json:"by"` // the variable that it comes from, which may have a prefix or end in _FILE
	Value string `json:"value"`
}

// listSettings lists the variables in the order of docs/configuration.md, where their meanings come from.
func ListSettings(environ []string, onlySet bool) []setting {
	env := NewEnvironment(environ)
	cfg := &Config{}
	env.Decode(cfg)
	kinds := map[string]reflect.Type{}
	for _, v := range append(ProcessVariables(), QueueVariables()...) {
		kinds[v.Name] = v.kind
	}
	all := []setting{}
	for _, s := range documentedSettings() {
		s.Set = env.setting(s.Name, "", kinds[s.Name])
		for _, name := range cfg.QueueNames {
			if v := env.setting(s.Name, name, kinds[s.Name]); s.PerQueue && v != nil {
				s.Queues = append(s.Queues, *v)
			}
		}
		if !onlySet || s.Set != nil || len(s.Queues) > 0 {
			all = append(all, s)
		}
	}
	return all
}

var (
	SettingRow   = regexp.MustCompile("(?m)^\\| `([A-Z][A-Z0-9_]+)` \\| (.*) \\| (.*) \\| (yes|no) \\|$")
	markdownLink = regexp.MustCompile(`\[([^\]]+)\]\([^)]+\)`)
	plainText    = strings.NewReplacer("`", "", "**", "")
)

// documentedSettings reads the tables of docs/configuration.md.
func documentedSettings() []setting {
	var all []setting
	plain := func(cell string) string { return plainText.Replace(markdownLink.ReplaceAllString(cell, "$1")) }
	for _, row := range SettingRow.FindAllStringSubmatch(docs.Configuration, -1) {
		all = append(all, setting{Name: row[1], Default: plain(row[2]), Meaning: plain(row[3]), PerQueue: row[4] == "yes"})
	}
	return all
}

// setting is what the environment sets a variable to, for one queue alone or ("") for all; nil when it does not.
func (e *environment) setting(name, queue string, kind reflect.Type) *SetValue {
	candidates := []string{"RABBITONCE_" + name, name}
	if queue != "" {
		own := queuePrefix(queue) + name
		candidates = []string{"RABBITONCE_" + own, own}
	}
	for _, by := range candidates {
		if file, fromFile := e.vars[by+"_FILE"]; fromFile && e.vars[by] == "" {
			if content, err := os.ReadFile(file); err == nil && strings.TrimRight(string(content), "\r\n") == "" {
				continue // an empty file counts as unset
			}
			return &SetValue{Queue: queue, By: by + "_FILE", Value: hidden}
		}
		if value, set := e.vars[by]; set {
			return &SetValue{Queue: queue, By: by, Value: withoutSecrets(name, value, kind)}
		}
	}
	return nil
}

// hidden is shown instead of what nobody should see.
const hidden = "***"

// withoutSecrets is a value as it may be shown: headers can hold credentials, and so can URLs.
func withoutSecrets(name, value string, kind reflect.Type) string {
	switch {
	case kind == reflect.TypeFor[secure.Secret](), name == "FORWARD_HEADERS":
		return hidden
	case strings.HasSuffix(name, "_URL"), strings.HasSuffix(name, "_ENDPOINT"):
		return urlWithoutSecrets(value)
	}
	return value
}

// urlWithoutSecrets leaves out what stands before the host, and the query.
func urlWithoutSecrets(text string) string {
	u, err := url.Parse(text)
	if err != nil || strings.Contains(text, "@") && u.User == nil { // not what it looks like
		return hidden
	}
	shown, query, _ := strings.Cut(text, "?")
	if u.User != nil {
		_, after, _ := strings.Cut(shown, "://")
		authority, path, _ := strings.Cut(after, "/")
		shown = u.Scheme + "://" + hidden + authority[strings.LastIndex(authority, "@"):] + "/" + path
	}
	if query != "" {
		shown += "?" + hidden
	}
	return shown
}

func (s setting) Print(out io.Writer) {
	line := func(format string, args ...any) { _, _ = fmt.Fprintf(out, format+"\n", args...) }
	scope := ""
	if s.PerQueue {
		scope = ", also for one queue"
	}
	line("%s (default: %s%s)", s.Name, s.Default, scope)
	if s.Set != nil {
		line("  set to %s by %s", s.Set.Value, s.Set.By)
	}
	for _, v := range s.Queues {
		line("  for queue %s set to %s by %s", v.Queue, v.Value, v.By)
	}
	line("  %s\n", s.Meaning)
}
