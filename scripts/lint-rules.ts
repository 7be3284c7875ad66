/** The project's own rules for oxlint, in ESLint's plugin format. */
import { relative } from 'node:path';
import { importMistake } from './import-rules.ts';
import { ROOT } from './packages.ts';

/** The part of an ESTree node that these rules read. */
interface Node {
  readonly type: string;
  readonly source?: Node | null;
  readonly value?: unknown;
  readonly elements?: readonly (Node | null)[];
  readonly expression?: Node;
  readonly operator?: string;
  readonly argument?: Node | null;
  readonly id?: Node;
  readonly init?: Node | null;
  readonly left?: Node;
  readonly right?: Node;
}

interface Context {
  readonly filename: string;
  report(problem: { node: Node; message: string }): void;
}

type Visitors = Record<string, (node: Node) => void>;

function packageImports(context: Context): Visitors {
  const file = relative(ROOT, context.filename);
  const check = (node: Node): void => {
    const specifier = node.source?.value;
    const message = typeof specifier === 'string' ? importMistake(file, specifier) : undefined;
    if (message !== undefined) context.report({ node, message });
  };
  return {
    ImportDeclaration: check,
    ImportExpression: check,
    ExportNamedDeclaration: check,
    ExportAllDeclaration: check,
  };
}

/** Forbids `[a, b] = [x, y]`, in which a reader must count to pair each name with its value. */
function oneAssignment(context: Context): Visitors {
  const check = (target: Node | undefined, value: Node | null | undefined): void => {
    const literal = value?.type === 'TSAsExpression' ? value.expression : value;
    if (target?.type !== 'ArrayPattern' || literal?.type !== 'ArrayExpression') return;
    // `[first] = [...set]` takes a collection apart, which is what destructuring is for.
    if (literal.elements?.some((element) => element?.type === 'SpreadElement')) return;
    context.report({ node: target, message: 'Give each variable a statement of its own.' });
  };
  return {
    VariableDeclarator: ({ id, init }) => check(id, init),
    AssignmentExpression: ({ left, right }) => check(left, right),
  };
}

/** Forbids `return void f()` and `void (a = b)`, which hide a statement in an expression. `void f()` may still mark a floating promise. */
function noHiddenStatement(context: Context): Visitors {
  const message = 'Write this as a statement.';
  const statements = [
    'AssignmentExpression',
    'AwaitExpression',
    'ConditionalExpression',
    'LogicalExpression',
  ];
  return {
    ReturnStatement(node) {
      if (node.argument?.operator === 'void') context.report({ node, message });
    },
    UnaryExpression(node) {
      if (node.operator === 'void' && statements.includes(node.argument?.type ?? ''))
        context.report({ node, message });
    },
  };
}

// oxlint-disable-next-line import/no-default-export -- oxlint reads a plugin from the default export.
export default {
  meta: { name: 'holdfast' },
  rules: {
    'package-imports': { create: packageImports },
    'one-assignment': { create: oneAssignment },
    'no-hidden-statement': { create: noHiddenStatement },
  },
};
