import { isPrototypeOf } from './realms.ts'

/**
 * Returns a view of `target` with some members added or replaced, and leaves `target` unchanged. Every other method is
 * forwarded with all its arguments, and every other field stays current.
 *
 * Use it to wrap an environment, an engine or a state machine. A wrapper that forwards by hand still compiles when it
 * omits an optional method or a trailing argument.
 */
export function overlay<Target extends object, Added extends object>(
  target: Target,
  added: Added,
): Omit<Target, keyof Added> & Added {
  const view = Object.create(Reflect.getPrototypeOf(target)) as Omit<Target, keyof Added> & Added
  // The first definition of a name wins, so the added members replace those of the target.
  forward(view, added)
  forward(view, target)
  return view
}

/** Defines on `view` each member of `owner` that it lacks. `source` walks up the prototype chain of `owner`. */
function forward(view: object, owner: object, source: object | null = owner): void {
  // Stop at `Object.prototype`, whose members the view inherits anyway.
  if (source === null || isPrototypeOf(source, Object)) return

  const fields = owner as Record<string, unknown>
  for (const [name, { value }] of Object.entries(Object.getOwnPropertyDescriptors(source))) {
    if (name === 'constructor' || Object.hasOwn(view, name)) continue

    const member: PropertyDescriptor =
      typeof value === 'function'
        ? { value: value.bind(owner), writable: true }
        : {
            get: () => fields[name],
            set: (given) => {
              fields[name] = given
            },
          }
    Object.defineProperty(view, name, { ...member, enumerable: true, configurable: true })
  }

  forward(view, owner, Reflect.getPrototypeOf(source))
}
