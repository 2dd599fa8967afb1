/**
 * Keeps a released interface compatible after it has gained the members `Later`. An object that an older program builds
 * may omit them. Reading one still has the type without `undefined`, so newer programs compile too.
 *
 * For example, `WithLater<{ id: string; term: number }, 'term'>` accepts `{ id: 'a' }`, yet `term` reads as a number.
 */
export type WithLater<Type, Later extends keyof Type> = Omit<Type, Later> & Omittable<Partial<Pick<Type, Later>>>

/**
 * Removes `undefined` from optional properties, which stay optional. It relies on a rule of the compiler: a mapped type
 * adds no `undefined` to an optional property whose type mentions `void`.
 */
type Omittable<Optional> = Optional & { [Name in keyof Optional]: Defined | (Defined & void) }

// oxlint-disable-next-line typescript/no-generated-empty-object-type -- Anything but `undefined` and `null` is meant.
type Defined = NonNullable<unknown>
