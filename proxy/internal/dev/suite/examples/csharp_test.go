package examples

import (
	"os"
	"path/filepath"
	"regexp"
	"testing"

	"rabbitonce/proxy/internal/dev/kit/must"
)

// csharp returns the C# example if DOTNET names an SDK. `make examples` looks for one, and insists on it in CI.
func csharp() []language {
	if os.Getenv("DOTNET") == "" {
		return nil
	}
	return []language{{"csharp", runCSharp}}
}

// runCSharp builds Program.cs unchanged and offline, with the stand-in in testdata in place of the Npgsql package.
func runCSharp(t *testing.T, source, addr string) (string, []string) {
	t.Helper()
	dir, dotnet := t.TempDir(), os.Getenv("DOTNET")
	must.Succeed(t, os.CopyFS(dir, os.DirFS(source)))
	must.Succeed(t, os.CopyFS(dir, os.DirFS("testdata")))
	project := filepath.Join(dir, "Inbox.csproj")
	text, err := os.ReadFile(project)
	must.Succeed(t, err)
	must.Succeed(t, os.WriteFile(project, regexp.MustCompile(`<PackageReference .*/>`).ReplaceAll(text, nil), 0o600))
	build(t, dir, "env", "DOTNET_CLI_HOME="+t.TempDir(), "DOTNET_CLI_TELEMETRY_OPTOUT=1", "DOTNET_CLI_WORKLOAD_UPDATE_NOTIFY_DISABLE=1",
		"DOTNET_GENERATE_ASPNET_CERTIFICATE=false", "DOTNET_SYSTEM_GLOBALIZATION_INVARIANT=1",
		dotnet, "build", "--source", dir, "--output", "out", "--disable-build-servers", "-warnaserror",
		"-p:UseAppHost=false", "-p:NuGetAudit=false", "-p:InvariantGlobalization=true")
	return dotnet, []string{filepath.Join(dir, "out", "Inbox.dll"), "--urls", "http://" + addr, "--Logging:LogLevel:Default=Warning"}
}
