// oxlint-disable-next-line typescript/no-explicit-any -- TypeScript requires this signature for the base of a mixin.
type Class<Instance = object> = abstract new (...values: any[]) => Instance

interface Reference {
  ref(): this
  unref(): this
  hasRef(): boolean
}

export type Referenced<Base extends Class> = Base & Class<Reference>

/**
 * A mixin for simulated timers, sockets and threads. It returns a subclass of `base` with `ref`, `unref` and `hasRef`,
 * the methods that control whether a Node.js handle keeps its process alive.
 */
export function referenced<Base extends Class>(base: Base): Referenced<Base> {
  abstract class WithReference extends base implements Reference {
    private isReferenced = true

    ref(): this {
      this.isReferenced = true
      return this
    }

    unref(): this {
      this.isReferenced = false
      return this
    }

    hasRef(): boolean {
      return this.isReferenced
    }
  }
  return WithReference
}

/** The base of a handle that extends nothing else. */
export const ReferencedObject: Referenced<new () => object> = referenced<new () => object>(Object)
