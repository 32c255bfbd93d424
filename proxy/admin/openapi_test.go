package admin

import (
	"encoding"
	"encoding/json"
	"maps"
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

	"rabbitonce/dedup/advice"
	"rabbitonce/forward"
	"rabbitonce/proxy/answer"
	"rabbitonce/proxy/inspect"
	"rabbitonce/proxy/internal/dev/kit/doctest"
	"rabbitonce/proxy/internal/dev/kit/must"
	"rabbitonce/proxy/internal/dev/kit/processtest"
	"rabbitonce/proxy/redrive"
	statuspkg "rabbitonce/proxy/status"
)

// openAPI is the part of docs/admin-api.yaml that is compared with the code.
type openAPI struct {
	Paths      map[string]map[string]operation `yaml:"paths"`
	Components struct {
		Schemas map[string]map[string]any `yaml:"schemas"`
	} `yaml:"components"`
}

type operation struct {
	Parameters []struct {
		Name string `yaml:"name"`
		In   string `yaml:"in"`
	} `yaml:"parameters"`
	Responses map[string]struct {
		Content map[string]struct {
			Schema map[string]string `yaml:"schema"`
		} `yaml:"content"`
	} `yaml:"responses"`
}

func readOpenAPI(t *testing.T) openAPI {
	t.Helper()
	var page openAPI
	must.Succeed(t, yaml.Unmarshal([]byte(doctest.Read(t, "docs/admin-api.yaml")), &page))
	return page
}

// apiSchemas are the types that ADMIN_ADDR answers with and takes, by their names in the file.
func apiSchemas() map[string]reflect.Type {
	return map[string]reflect.Type{
		"Queues": reflect.TypeFor[QueuesAnswer](), "Queue": reflect.TypeFor[QueueAnswer](), "QueueStatus": reflect.TypeFor[statuspkg.Queue](),
		"Part": reflect.TypeFor[statuspkg.Dependency](), "Pause": reflect.TypeFor[statuspkg.Pause](), "Brake": reflect.TypeFor[statuspkg.Brake](),
		"Unlisted":  reflect.TypeFor[statuspkg.Unlisted](),
		"SlowStore": reflect.TypeFor[statuspkg.SlowStore](),
		"WithoutID": reflect.TypeFor[statuspkg.WithoutID](),
		"Advice":    reflect.TypeFor[advice.Advice](), "Place": reflect.TypeFor[advice.PlaceFacts](),
		"Suspicion": reflect.TypeFor[forward.Suspicion](),
		"Records":   reflect.TypeFor[RecordsAnswer](), "Record": reflect.TypeFor[inspect.RecordInfo](), "Forgotten": reflect.TypeFor[forgottenAnswer](),
		"Batches": reflect.TypeFor[statuspkg.Batches](),
		"Jobs":    reflect.TypeFor[statuspkg.Jobs](), "Job": reflect.TypeFor[statuspkg.Job](), "Table": reflect.TypeFor[statuspkg.Table](),
		"Undone": reflect.TypeFor[FailuresAnswer](), "UndoneMessage": reflect.TypeFor[statuspkg.RecentFailure](), "SentRequest": reflect.TypeFor[statuspkg.InFlightRequest](), "Notice": reflect.TypeFor[statuspkg.Notice](),
		"RedriveRequest": reflect.TypeFor[redriveRequest](), "RedriveEnd": reflect.TypeFor[redrive.Answer](), "RedriveSummary": reflect.TypeFor[redrive.Report](),
		"Level": reflect.TypeFor[LevelAnswer](), "Stopping": reflect.TypeFor[stoppingAnswer](), "Error": reflect.TypeFor[answer.Error](),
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
		properties[name] = typeSchema(kind.Field(i).Type)
		if !tagged || options != "omitempty" && options != "omitzero" {
			required = append(required, name)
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
	for path, operations := range readOpenAPI(t).Paths {
		for method, o := range operations {
			options := []string{}
			for _, p := range o.Parameters {
				if p.In == "query" {
					options = append(options, p.Name)
				} else if !strings.Contains(path, "{"+p.Name+"}") {
					t.Errorf("%s has no {%s}", path, p.Name)
				}
			}
			if len(o.Parameters)-len(options) != strings.Count(path, "{") {
				t.Errorf("%s %s does not describe each part of its path", method, path)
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
	var said answer.Error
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

// TestOpenAPIAnswersAreThose of the real handler: status, content type, and the schema's own fields.
func TestOpenAPIAnswersAreThose(t *testing.T) {
	page := readOpenAPI(t)
	for path, operations := range page.Paths {
		for method, described := range operations {
			t.Run(method+" "+path, func(t *testing.T) {
				h, p := adminOf(t)
				recorded(t, p, p.Queues[0], "order-1")
				p.Queues[0].Pauses().MarkStopped() // nothing is in flight, so a drain need not wait
				query, body := "", ""
				if method == "delete" && strings.Contains(path, "{id}") {
					query = "?done=true"
				}
				if method == "put" {
					body = `{"level": "debug"}`
				}
				answer := processtest.Ask(h, strings.ToUpper(method), fill(path)+query, body)
				status := "200"
				if strings.HasSuffix(path, "/redrive") {
					status = "502" // there is no broker here
				}
				if answer.Code != map[string]int{"200": http.StatusOK, "502": http.StatusBadGateway}[status] {
					t.Fatalf("answers %d %s", answer.Code, answer.Body)
				}
				content, found := described.Responses[status].Content[answer.Header().Get("Content-Type")]
				if !found {
					t.Fatalf("%s with %s is not described", status, answer.Header().Get("Content-Type"))
				}
				if name, named := strings.CutPrefix(content.Schema["$ref"], "#/components/schemas/"); named {
					fitsSchema(t, page.Components.Schemas[name], answer.Body.Bytes())
				} else {
					t.Error("its schema has no name")
				}
			})
		}
	}
}

// fitsSchema wants each field of the answer in the schema, and each that the schema requires in the answer.
func fitsSchema(t *testing.T, schema map[string]any, answer []byte) {
	t.Helper()
	var fields map[string]any
	if err := json.Unmarshal(answer, &fields); err != nil {
		t.Fatalf("%v: %s", err, answer)
	}
	properties, _ := schema["properties"].(map[string]any)
	for name := range maps.Keys(fields) {
		if _, known := properties[name]; !known {
			t.Errorf("the answer's field %s is not in the schema", name)
		}
	}
	required, _ := schema["required"].([]any)
	for _, name := range required {
		if _, there := fields[name.(string)]; !there {
			t.Errorf("the answer has no field %v", name)
		}
	}
}
