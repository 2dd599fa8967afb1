/**
 * Lets a released interface gain the properties named in `Later` without breaking any program.
 *
 * A new required property would break programs that build such objects themselves. An ordinary optional property would
 * force every program that reads it to handle `undefined`. The properties in `Later` avoid both problems: they may be
 * omitted when an object is built, but their type does not include `undefined` when they are read.
 *
 * For example, `WithLater<{ id: string; term: number }, 'term'>` accepts `{ id: 'a' }`, yet `term` reads as a number.
 */
export type WithLater<Type, Later extends keyof Type> = Omit<Type, Later> & Omittable<Partial<Pick<Type, Later>>>

/**
 * Removes `undefined` from the types of optional properties, which stay optional.
 *
 * It intersects each property's type with `Defined`. Normally, the compiler would add `undefined` back, because the
 * property is optional. It does not do so if the type mentions `void`, which is the only purpose of `Defined & void`.
 */
type Omittable<Optional> = Optional & { [Name in keyof Optional]: Defined | (Defined & void) }

// oxlint-disable-next-line typescript/no-generated-empty-object-type -- Anything but `undefined` and `null` is meant.
type Defined = NonNullable<unknown>
