package proxy

import (
	"go/ast"
	"go/types"
	"regexp"
	"testing"
)

// Without the address, a text would still name a file after .ci/module has run.
func TestPrintedLinksBeginWithTheAddress(t *testing.T) {
	pagePath := regexp.MustCompile(`docs/[\w/-]+\.md`)
	endsWithAddress := regexp.MustCompile(`\bmanual\.?Address$`)
	const afterQuote = 1

	for name, file := range productFiles(t) {
		textBefore := map[ast.Expr]ast.Expr{}

		for node := range ast.Preorder(file) {
			switch node := node.(type) {
			case *ast.BinaryExpr:
				textBefore[node.Y] = node.X

			case *ast.BasicLit:
				for _, match := range pagePath.FindAllStringIndex(node.Value, -1) {
					before, isJoined := textBefore[node]
					if match[0] != afterQuote || !isJoined || !endsWithAddress.MatchString(types.ExprString(before)) {
						t.Errorf("%s: put manual.Address before %s", name, node.Value[match[0]:match[1]])
					}
				}
			}
		}
	}
}
