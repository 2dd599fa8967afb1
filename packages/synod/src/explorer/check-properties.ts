import { checkValue, oneOf } from '../core/index.ts'

/**
 * Validates the properties that a user gives to the model checker, and throws at the first invalid one.
 *
 * A property is an object with a name, a kind, and a function that the model checker calls. For example:
 *
 *     { name: 'one leader', kind: 'always', broken: (state) => ... }
 *
 * The name of that function depends on the kind. `functionNamesByKind` lists the valid kinds, and the function names
 * that each kind accepts. Given `{ always: ['broken', 'brokenHistory'] }`, every property must be of kind `always`, and
 * must have at least one of those two functions.
 */
export function checkProperties(
  properties: readonly { readonly name: string; readonly kind: string }[],
  functionNamesByKind: Readonly<Record<string, readonly string[]>>,
): void {
  for (const property of properties) {
    const { name, kind } = property
    checkValue(`the \`kind\` of the property "${name}"`, kind, oneOf(...Object.keys(functionNamesByKind)))

    const acceptedNames = functionNamesByKind[kind] ?? []
    const hasFunction = acceptedNames.some((key) => typeof Reflect.get(property, key) === 'function')
    if (!hasFunction) {
      const alternatives = acceptedNames.map((key) => `\`${key}\``).join(' or ')
      throw new TypeError(`the property "${name}" is of kind "${kind}", so it needs the function ${alternatives}`)
    }
  }
}
