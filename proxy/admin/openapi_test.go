package admin

import (
	"encoding"
	"encoding/json"
	"net/http"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/go-chi/chi/v5"
	"github.com/google/go-cmp/cmp"
	"gopkg.in/yaml.v3"

	"rabbitonce/proxy/admin/retrynow"
	"rabbitonce/proxy/deadletters/letter"
	"rabbitonce/proxy/deadletters/reader"
	"rabbitonce/proxy/deadletters/redrive"
	"rabbitonce/proxy/output"
	"rabbitonce/proxy/records/inspect"
	statuspkg "rabbitonce/proxy/status"
	"rabbitonce/proxy/status/advice"
	"rabbitonce/proxy/status/backlog"
	"rabbitonce/proxy/status/sharedid"
	"rabbitonce/proxy/status/symptom"
	"rabbitonce/proxy/test/kit/doctest"
	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/processtest"
)

// openAPI is the part of docs/admin-api.yaml that is compared with the code.
type openAPI struct {
	Paths      map[string]pathItem `yaml:"paths"`
	Components struct {
		Schemas map[string]map[string]any `yaml:"schemas"`
	} `yaml:"components"`
}

type pathItem struct {
	Servers    []any                `yaml:"servers"` // set if another listener serves the path
	Operations map[string]operation `yaml:",inline"`
}

type operation struct {
	Parameters []struct {
		Name string `yaml:"name"`
		In   string `yaml:"in"`
	} `yaml:"parameters"`
}

func readOpenAPI(t *testing.T) openAPI {
	t.Helper()
	var page openAPI
	must.Succeed(t, yaml.Unmarshal([]byte(doctest.Read(t, "docs/admin-api.yaml")), &page))
	return page
}

// apiSchemas are the types of the admin API and of /status, by their names in the file.
func apiSchemas() map[string]reflect.Type {
	return map[string]reflect.Type{
		"Queues": reflect.TypeFor[QueuesAnswer](), "Queue": reflect.TypeFor[QueueAnswer](), "QueueStatus": reflect.TypeFor[statuspkg.Queue](),
		"Part": reflect.TypeFor[statuspkg.Dependency](), "Pause": reflect.TypeFor[statuspkg.Pause](), "Brake": reflect.TypeFor[statuspkg.Brake](),
		"Unlisted":     reflect.TypeFor[statuspkg.Unlisted](),
		"SlowStore":    reflect.TypeFor[statuspkg.SlowStore](),
		"Symptoms":     reflect.TypeFor[symptom.Report](),
		"OtherBroker":  reflect.TypeFor[backlog.OtherBroker](),
		"Backlog":      reflect.TypeFor[backlog.Report](),
		"DuplicateRun": reflect.TypeFor[statuspkg.DuplicateRun](),
		"SharedIDs":    reflect.TypeFor[sharedid.Report](),
		"WithoutID":    reflect.TypeFor[statuspkg.WithoutID](),
		"Advice":       reflect.TypeFor[advice.Advice](), "Place": reflect.TypeFor[advice.PlaceFacts](),
		"Records": reflect.TypeFor[RecordsAnswer](), "Record": reflect.TypeFor[inspect.RecordInfo](),
		"Forgotten": reflect.TypeFor[forgottenAnswer](),
		"Batches":   reflect.TypeFor[statuspkg.Batches](),
		"Jobs":      reflect.TypeFor[statuspkg.Jobs](), "Job": reflect.TypeFor[statuspkg.Job](), "Table": reflect.TypeFor[statuspkg.Table](),
		"Undone": reflect.TypeFor[FailuresAnswer](), "UndoneMessage": reflect.TypeFor[statuspkg.RecentFailure](), "SentRequest": reflect.TypeFor[statuspkg.InFlightRequest](), "Notice": reflect.TypeFor[statuspkg.Notice](),
		"RedriveRequest": reflect.TypeFor[redriveRequest](), "RedriveEnd": reflect.TypeFor[redrive.Answer](), "RedriveSummary": reflect.TypeFor[redrive.Report](),
		"Level": reflect.TypeFor[LevelAnswer](), "Stopping": reflect.TypeFor[stoppingAnswer](), "Error": reflect.TypeFor[output.Error](),

		"LeftOut":       reflect.TypeFor[letter.LeftOut](),
		"Unconfirmed":   reflect.TypeFor[reader.Unconfirmed](),
		"RetryNow":      reflect.TypeFor[retrynow.Report](),
		"Status":        reflect.TypeFor[statuspkg.Status](),
		"Publishing":    reflect.TypeFor[statuspkg.Publishing](),
		"StoreLoss":     reflect.TypeFor[statuspkg.StoreLoss](),
		"Outbox":        reflect.TypeFor[statuspkg.Outbox](),
		"OutboxFailure": reflect.TypeFor[statuspkg.OutboxFailure](),
		"OutboxRows":    reflect.TypeFor[statuspkg.OutboxRows](),
		"OutboxGroup":   reflect.TypeFor[statuspkg.OutboxGroup](),
	}
}

// TestOpenAPISchemasAreTheStructs: names, types and what may be missing. Only words may be added in the file.
func TestOpenAPISchemasAreTheStructs(t *testing.T) {
	want, got := map[string]any{}, map[string]any{}
	for name, kind := range apiSchemas() {
		want[name] = structSchema(kind)
	}
	for name, schema := range readOpenAPI(t).Components.Schemas {
		got[name] = withoutWords(schema)
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("docs/admin-api.yaml and the structs differ (-structs +file):\n%s", diff)
	}
}

// structSchema is a struct as encoding/json writes it.
func structSchema(kind reflect.Type) map[string]any {
	properties, required := map[string]any{}, []any{}
	for i := range kind.NumField() {
		name, options, tagged := strings.Cut(kind.Field(i).Tag.Get("json"), ",")
		if name == "" || name == "-" {
			continue
		}
		field := typeSchema(kind.Field(i).Type)
		properties[name] = field
		if !tagged || options != "omitempty" && options != "omitzero" {
			required = append(required, name)
			if kind.Field(i).Type == reflect.TypeFor[*time.Time]() {
				field["type"] = []any{"string", "null"}
			}
		}
	}
	schema := map[string]any{"type": "object", "properties": properties}
	if len(required) > 0 && kind != reflect.TypeFor[redriveRequest]() { // of a request nothing is
		schema["required"] = required
	}
	return schema
}

func typeSchema(kind reflect.Type) map[string]any {
	for name, named := range apiSchemas() {
		if kind == named {
			return map[string]any{"$ref": "#/components/schemas/" + name}
		}
	}
	switch {
	case kind == reflect.TypeFor[time.Time]():
		return map[string]any{"type": "string", "format": "date-time"}
	case kind.Kind() == reflect.Pointer:
		return typeSchema(kind.Elem())
	case kind.Implements(reflect.TypeFor[encoding.TextMarshaler]()), kind.Kind() == reflect.String:
		return map[string]any{"type": "string"}
	case kind.Kind() == reflect.Bool:
		return map[string]any{"type": "boolean"}
	case kind.Kind() == reflect.Float64:
		return map[string]any{"type": "number"}
	case kind.Kind() == reflect.Slice:
		return map[string]any{"type": "array", "items": typeSchema(kind.Elem())}
	case kind.Kind() == reflect.Map:
		return map[string]any{"type": "object", "additionalProperties": typeSchema(kind.Elem())}
	}
	return map[string]any{"type": "integer"}
}

// withoutWords removes the documentation: descriptions, and values that cannot be derived from the type.
func withoutWords(value any) any {
	switch value := value.(type) {
	case map[string]any:
		bare := map[string]any{}
		for name, inner := range value {
			if properties, isSchema := value["properties"]; isSchema && name == "properties" {
				fields := map[string]any{}
				for field, schema := range properties.(map[string]any) {
					fields[field] = withoutWords(schema)
				}
				bare[name] = fields
			} else if !slices.Contains([]string{"description", "enum", "default"}, name) {
				bare[name] = withoutWords(inner)
			}
		}
		return bare
	}
	return value
}

// TestOpenAPIHasEveryRoute that the admin listener serves, and no other; with the options that the handler takes.
func TestOpenAPIHasEveryRoute(t *testing.T) {
	h, _ := adminOf(t)
	want, got := map[string][]string{}, map[string][]string{}
	err := chi.Walk(h.(chi.Routes), func(method, route string, _ http.Handler, _ ...func(http.Handler) http.Handler) error {
		want[method+" "+route] = acceptedOptions(t, h, method, route)
		return nil
	})
	must.Succeed(t, err)
	for path, item := range readOpenAPI(t).Paths {
		if item.Servers != nil {
			continue
		}
		for method, o := range item.Operations {
			options := []string{}
			for _, p := range o.Parameters {
				if p.In == "query" {
					options = append(options, p.Name)
				}
			}
			slices.Sort(options)
			got[strings.ToUpper(method)+" "+path] = options
		}
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("docs/admin-api.yaml and the routes differ (-routes +file):\n%s", diff)
	}
}

// acceptedOptions are what the handler names when it is asked with one that there is not.
func acceptedOptions(t *testing.T, h http.Handler, method, route string) []string {
	t.Helper()
	refusal := processtest.Ask(h, method, fill(route)+"?no-such-option=1", "")
	var said output.Error
	if err := json.Unmarshal(refusal.Body.Bytes(), &said); err != nil || refusal.Code != http.StatusBadRequest {
		t.Fatalf("%s %s with an unknown option: %d %s", method, route, refusal.Code, refusal.Body)
	}
	_, list, _ := strings.Cut(said.Error, " here")
	options := []string{}
	for _, m := range regexp.MustCompile(`"([^"]+)"`).FindAllStringSubmatch(list, -1) {
		options = append(options, m[1])
	}
	slices.Sort(options)
	return options
}

// fill puts names that there are into a route.
func fill(route string) string {
	return strings.NewReplacer("{queue}", "orders", "{id}", "order-1").Replace(route)
}
