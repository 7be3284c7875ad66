/**
 * Converts the file's JSON Schema into a structural schema, which a CustomResourceDefinition requires: no union types,
 * every field declared outside of logical operators, and no unsupported keywords. Constraints on key names and key
 * combinations become CEL rules with readable messages. Defaults move into the descriptions, so that the API server
 * stores exactly what the user wrote.
 *
 * https://kubernetes.io/docs/tasks/extend-kubernetes/custom-resources/custom-resource-definitions/#specifying-a-structural-schema
 */

/** The subset of JSON Schema that the file's schema uses. */
export interface FileSchema {
  readonly type?: string | readonly string[];
  readonly description?: string;
  readonly default?: unknown;
  readonly enum?: readonly unknown[];
  readonly pattern?: string;
  readonly maxLength?: number;
  readonly minimum?: number;
  readonly maximum?: number;
  readonly minProperties?: number;
  readonly maxProperties?: number;
  readonly maxItems?: number;
  readonly required?: readonly string[];
  readonly properties?: Readonly<Record<string, FileSchema>>;
  readonly additionalProperties?: FileSchema | boolean;
  readonly propertyNames?: FileSchema;
  readonly items?: FileSchema;
  readonly oneOf?: readonly Condition[];
  readonly anyOf?: readonly Condition[];
  readonly not?: Condition;
}

/** The keys that a map must or must not have. */
export interface Condition {
  readonly required?: readonly string[];
  readonly not?: Condition;
}

/** An entry of `x-kubernetes-validations`: a CEL expression that must be true for `self`. */
export interface Rule {
  readonly rule: string;
  readonly message: string;
}

/** Rules by the path that they apply to. `*` matches any key of a map. */
export type RulesByPath = Readonly<Record<string, readonly Rule[]>>;

/** The keywords that Kubernetes supports as they are. */
const KEPT = [
  'type',
  'enum',
  'pattern',
  'maxLength',
  'minimum',
  'maximum',
  'minProperties',
  'maxProperties',
  'maxItems',
  'required',
] as const;

/** Returns the structural form of `schema`. `rules` are added to the rules that are derived from it. */
export function structuralSchema(schema: FileSchema, rules: RulesByPath, path = ''): object {
  // Only an untyped field can take several scalar types. The controller validates it.
  if (Array.isArray(schema.type))
    return { ...described(schema), 'x-kubernetes-preserve-unknown-fields': true };
  if (isNumberOrText(schema)) return { ...described(schema), 'x-kubernetes-int-or-string': true };
  if (isFreeForm(schema))
    return { type: 'object', ...described(schema), 'x-kubernetes-preserve-unknown-fields': true };
  return typedSchema(schema, rules, path);
}

/** The only untyped schemas with alternatives are those of `port` and `user`. */
function isNumberOrText({ type, anyOf }: FileSchema): boolean {
  return type === undefined && anyOf !== undefined;
}

/** Returns whether a map takes any values, as `affinity` does. */
function isFreeForm({ additionalProperties: values }: FileSchema): boolean {
  return typeof values === 'object' && Object.keys(values).length === 0;
}

function typedSchema(schema: FileSchema, rules: RulesByPath, path: string): object {
  const { properties, additionalProperties: values, items } = schema;
  const below = (key: string): string => (path === '' ? key : `${path}.${key}`);
  const validations = [...nameRules(schema), ...conditionRules(schema), ...(rules[path] ?? [])];
  return {
    ...Object.fromEntries(KEPT.flatMap((key) => (schema[key] === undefined ? [] : [[key, schema[key]]]))),
    ...described(schema),
    ...(properties === undefined
      ? {}
      : {
          properties: Object.fromEntries(
            Object.entries(properties).map(([key, child]) => [
              key,
              structuralSchema(child, rules, below(key)),
            ]),
          ),
        }),
    ...(typeof values === 'object'
      ? { additionalProperties: structuralSchema(values, rules, below('*')) }
      : {}),
    ...(items === undefined ? {} : { items: structuralSchema(items, rules, below('*')) }),
    ...(validations.length === 0 ? {} : { 'x-kubernetes-validations': validations }),
  };
}

function described({ description = '', default: initial }: FileSchema): { description?: string } {
  const isPlain = typeof initial === 'string' || typeof initial === 'number' || typeof initial === 'boolean';
  const words = isPlain ? `${description} Default: ${String(initial)}.` : description;
  return words === '' ? {} : { description: words };
}

/** Translates `propertyNames` to CEL. */
function nameRules({ propertyNames: names, additionalProperties: values }: FileSchema): Rule[] {
  // CEL cannot see a map whose values are untyped.
  if (names?.pattern === undefined || (typeof values === 'object' && Array.isArray(values.type))) return [];
  const bound = names.maxLength === undefined ? '' : ` && size(key) <= ${names.maxLength}`;
  const most = names.maxLength === undefined ? '' : ` and have at most ${names.maxLength} characters`;
  return [
    {
      rule: `self.all(key, key.matches(${celText(names.pattern)})${bound})`,
      message: `each name in this map must match ${names.pattern}${most}`,
    },
  ];
}

function conditionRules({ oneOf, anyOf, not }: FileSchema): Rule[] {
  return [
    ...(oneOf === undefined
      ? []
      : [
          {
            rule: `[${oneOf.map(celOf).join(', ')}].exists_one(fits, fits)`,
            message: `must have exactly one of ${oneOf.map(wordsOf).join(', ')}`,
          },
        ]),
    ...(anyOf === undefined
      ? []
      : [{ rule: anyOf.map(celOf).join(' || '), message: `must have ${anyOf.map(wordsOf).join(' or ')}` }]),
    ...(not === undefined ? [] : [{ rule: `!(${celOf(not)})`, message: `must not have ${wordsOf(not)}` }]),
  ];
}

function celOf({ required = [], not }: Condition): string {
  const has = required.map((key) => `has(self.${key})`);
  const parts = not === undefined ? has : [...has, `!(${celOf(not)})`];
  return parts.length === 1 ? parts.join('') : `(${parts.join(' && ')})`;
}

/** Describes the keys that a condition requires. The keys that it forbids are implied. */
function wordsOf({ required = [] }: Condition): string {
  return required.join(' together with ');
}

/** Returns a CEL raw string, in which backslashes are literal. */
function celText(text: string): string {
  return `r'${text}'`;
}
