import { isPrototypeOf } from './realms.ts'

/**
 * Returns a view of `target` in which the properties of `added` are added or replaced. `target` itself is not changed.
 * For example, `overlay(env, { send })` behaves like `env`, except for its `send` method.
 *
 * Use this instead of writing a wrapper by hand. Such a wrapper still compiles if it forgets an optional method or a
 * trailing argument, whereas the view forwards every method with all its arguments, and every field.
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

/** The bound methods and the getters through which views forward. */
const forwarders = new WeakSet<object>()

/** Makes `view` forward to each property of `owner` that it does not have yet, including inherited ones. */
function forward(view: object, owner: object): void {
  for (const level of prototypeChainOf(owner)) {
    for (const [name, original] of Object.entries(Object.getOwnPropertyDescriptors(level))) {
      if (name === 'constructor' || Object.hasOwn(view, name)) continue

      const property = forwardingProperty(owner, name, original)
      Object.defineProperty(view, name, { ...property, enumerable: true, configurable: true })
    }
  }
}

function forwardingProperty(owner: object, name: string, original: PropertyDescriptor): PropertyDescriptor {
  // If the owner is a view too, its property is reused. Otherwise each access would pass through every layer of views.
  if (forwarders.has(accessorOf(original))) return original

  const { value } = original
  const property = typeof value === 'function' ? { value: value.bind(owner), writable: true } : liveField(owner, name)
  forwarders.add(accessorOf(property))
  return property
}

/** Returns a property's getter, or its value if it has none. */
function accessorOf({ get, value }: { readonly get?: object; readonly value?: object }): object {
  return get ?? value ?? {}
}

/** Returns the object and its prototypes, but not `Object.prototype`, which the view inherits from anyway. */
function prototypeChainOf(object: object | null): object[] {
  if (object === null || isPrototypeOf(object, Object)) return []
  return [object, ...prototypeChainOf(Reflect.getPrototypeOf(object))]
}

/** Describes a property that reads and writes a field of `owner`, so that it always has the current value. */
function liveField(owner: object, name: string): PropertyDescriptor {
  const fields = owner as Record<string, unknown>
  return {
    get: () => fields[name],
    set: (value) => {
      fields[name] = value
    },
  }
}
