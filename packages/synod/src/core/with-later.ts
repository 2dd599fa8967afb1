/**
 * `Type`, for programs that were written before it had the members `Later`. An object may lack them, but reading one does
 * not give `undefined`, so the programs of later releases compile too.
 */
export type WithLater<Type, Later extends keyof Type> = Omit<Type, Later> & Omittable<Partial<Pick<Type, Later>>>

/**
 * Removes `undefined` from optional properties, which stay optional. It relies on a rule of the compiler: a mapped type
 * adds no `undefined` to an optional property whose type mentions `void`.
 */
type Omittable<Optional> = Optional & { [Name in keyof Optional]: Defined | (Defined & void) }

// oxlint-disable-next-line typescript/no-generated-empty-object-type -- Anything but `undefined` and `null` is meant.
type Defined = NonNullable<unknown>
