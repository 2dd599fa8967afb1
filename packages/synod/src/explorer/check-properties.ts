import { checkValue, oneOf } from '../core/index.ts'

/**
 * Validates the properties that a user gives to the model checker. Throws unless each has a known kind, and one of the
 * functions that `functions` lists for that kind, as in `{ always: ['broken'], sometimes: ['seen'] }`.
 */
export function checkProperties(
  properties: readonly { readonly name: string; readonly kind: string }[],
  functions: Readonly<Record<string, readonly string[]>>,
): void {
  for (const property of properties) {
    const { name, kind } = property
    checkValue(`the \`kind\` of the property "${name}"`, kind, oneOf(...Object.keys(functions)))

    const expected = functions[kind] ?? []
    if (expected.some((key) => typeof Reflect.get(property, key) === 'function')) continue

    const keys = expected.map((key) => `\`${key}\``).join(' or ')
    throw new TypeError(`the property "${name}" is of kind "${kind}", so it needs the function ${keys}`)
  }
}
