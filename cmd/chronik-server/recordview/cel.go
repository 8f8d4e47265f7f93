package recordview

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/expr-lang/expr/ast"
	"github.com/expr-lang/expr/conf"
	"github.com/expr-lang/expr/file"
	"github.com/expr-lang/expr/vm"

	"chronik/protocol/schema"
)

var (
	// celToken matches raw strings, other strings, and the semicolon that ends a rule's guard.
	celToken = regexp.MustCompile(`\b[rR]("[^"]*"|'[^']*')|"(\\.|[^"\\])*"|'(\\.|[^'\\])*'|;`)
	// celMacros maps CEL's macros to our predicates.
	celMacros = map[string]string{"all": "all", "exists": "any", "exists_one": "one"}
)

// celCompiler compiles the common part of the Common Expression Language to our metered operations. Unlike in our own
// language, a missing field and operands of different types are errors. All its programs share one limit on terms.
type celCompiler struct {
	rewriter
	format schema.Type
	items  []string // the variables of the enclosing macros, innermost last
}

func newCELCompiler(format schema.Type) *celCompiler {
	c := &celCompiler{rewriter: rewriter{config: conf.CreateNew(), numbers: map[int]number{}}, format: format}
	c.config.Optimize = false
	c.dialect = c.translate
	return c
}

// compileRule compiles CONDITION, or GUARD ; CONDITION.
func (c *celCompiler) compileRule(source string) (*vm.Program, error) {
	if len(source) > maxSource {
		return nil, fmt.Errorf("it exceeds %d bytes", maxSource)
	}
	start, end := "", ""
	source = celToken.ReplaceAllStringFunc(strings.TrimLeft(source, "; "), func(token string) string {
		switch token[0] {
		case ';':
			start, end = "(", ") : true"
			return ") ? ("
		case 'r', 'R':
			return strconv.Quote(token[2 : len(token)-1])
		}
		return token
	})
	program, err := c.compile(start + source + end)
	if at, ok := errors.AsType[*file.Error](err); ok {
		err = errors.New(at.Message)
	}
	return program, err
}

func (c *celCompiler) translate(node ast.Node) ast.Node {
	switch n := node.(type) {
	case *ast.IdentifierNode:
		return c.identifier(n.Value)
	case *ast.MemberNode:
		return c.call(celMember, n.Node, n.Property)
	case *ast.BinaryNode:
		if n.Operator == "/" { // JSON does not tell whether it should round
			return c.refuse("division is not supported")
		}
		if op := operator(n.Operator); op != nil {
			return c.call(celOperator(n.Operator, op), n.Left, n.Right)
		}
	case *ast.BuiltinNode:
		return c.invoke(n.Name, n.Arguments)
	case *ast.CallNode:
		if method, ok := n.Callee.(*ast.MemberNode); ok {
			return c.invoke(strings.Trim(method.Property.String(), `"`), append([]ast.Node{method.Node}, n.Arguments...))
		}
		return c.invoke(n.Callee.String(), n.Arguments)
	}
	return nil
}

func (c *celCompiler) identifier(name string) ast.Node {
	switch {
	case len(c.items) > 0 && name == c.items[len(c.items)-1]:
		return &ast.PointerNode{}
	case name == "null":
		return &ast.NilNode{}
	case name == "message" && !slices.Contains(c.items, name):
		return c.call(func(e *evaluation, _ []operand) operand { return e.part(ValuePart) })
	}
	return c.refuse("the variable %.40s is not supported here", name)
}

// invoke rewrites a call. The receiver of a method is the first argument.
func (c *celCompiler) invoke(name string, args []ast.Node) ast.Node {
	switch {
	case len(args) == 1 && name == "size":
		return c.call(func(e *evaluation, a []operand) operand { return length(e, a[0]) }, args...)
	case len(args) == 1 && name == "has" && c.format != schema.Protobuf: // whose JSON shows unset fields, too
		if field, ok := args[0].(*ast.MemberNode); ok {
			return c.call(func(e *evaluation, a []operand) operand {
				if c.format == schema.Avro {
					return e.member(a[0], a[1]) != nil
				}
				return isIn(e, []operand{a[1], a[0]})
			}, field.Node, field.Property)
		}
	case len(args) == 2 && slices.Contains([]string{"matches", "contains", "startsWith", "endsWith"}, name):
		return c.rewrite(&ast.BinaryNode{Operator: name, Left: args[0], Right: args[1]})
	case len(args) == 3 && celMacros[name] != "":
		list := c.call(func(e *evaluation, a []operand) operand { return e.items(e.present(a[0])) }, args[0])
		c.items = append(c.items, args[1].String())
		body := c.condition(args[2])
		c.items = c.items[:len(c.items)-1]
		return &ast.BuiltinNode{Name: celMacros[name], Arguments: []ast.Node{list, &ast.PredicateNode{Node: body}}}
	}
	return c.refuse("this use of %.40s is not supported", name)
}

// present returns x. In CEL, it fails the evaluation if x is null.
func (e *evaluation) present(x operand) operand {
	if x == nil && e.cel {
		return e.mismatch("a value", x)
	}
	return x
}

func celMember(e *evaluation, a []operand) operand {
	value := e.member(a[0], a[1])
	fields, _ := e.open(a[0]).(object)
	if _, found := fields[e.format(a[1])]; value == nil && !found {
		return e.fail("no such field or index: %.40s", e.format(a[1]))
	}
	return value
}

// celOperator refuses the operands that op would convert or take for false.
func celOperator(name string, op operation) operation {
	return func(e *evaluation, a []operand) operand {
		switch name {
		case "==", "!=":
		case "in":
			e.present(a[1])
		default:
			e.checkTypes(e.present(a[0]), e.present(a[1]))
		}
		return op(e, a)
	}
}

// checkTypes fails an evaluation of CEL that mixes a string with another type.
func (e *evaluation) checkTypes(a, b operand) {
	_, first := a.(string)
	_, second := b.(string)
	if e.cel && first != second {
		e.fail("%.40s and %.40s have different types", e.appendJSON(nil, a), e.appendJSON(nil, b))
	}
}
