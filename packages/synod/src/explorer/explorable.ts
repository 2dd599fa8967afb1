import type { Space } from './space.ts'

// The model checker can search only a finite number of states, so each model has "bounds", such as the number of nodes.
// A model's author declares each `Bound` with `integer` or `toggle`. `describeModel` turns it into a `Parameter`, which
// is a command-line flag. The numbers that the user gives for those flags are `Chosen`.

/** A bound of a model, as `synod explore` offers it on the command line. */
export interface Parameter {
  readonly name: string
  readonly description: string
  /** The default value. */
  readonly fallback: number
  /** The smallest and the largest allowed value. */
  readonly least: number
  readonly most: number
}

/** The value of each parameter. Boolean parameters use 0 and 1. */
export type Chosen = Readonly<Record<string, number>>

/** A model with a name, for the command line. */
export interface Explorable {
  readonly name: string
  readonly description: string
  readonly parameters: readonly Parameter[]
  /** Builds the state space for these values of the parameters. */
  readonly space: (chosen: Chosen) => Space
}

/** `fallback` is the default. `least` and `most` are the allowed range. */
export function parameter(name: string, description: string, fallback: number, least = 1, most = 9): Parameter {
  return { name, description, fallback, least, most }
}

/** A bound as a model declares it. It has no name yet, because `describeModel` derives that from its key. */
export interface Bound<Value> extends Omit<Parameter, 'name'> {
  /** Converts the number from the command line to the value that the model gets. */
  readonly read: (chosen: number) => Value
}

/** A bound that is an integer from `least` to `most`. */
export function integer(description: string, fallback: number, least = 1, most = 9): Bound<number> {
  return { description, fallback, least, most, read: (chosen) => chosen }
}

/** A bound that is 0 or 1 on the command line, and a boolean in the model. */
export function toggle(description: string, fallback: 0 | 1 = 0): Bound<boolean> {
  return { description, fallback, least: 0, most: 1, read: (chosen) => chosen === 1 }
}

/** Describes a model to `synod explore`. The bound `lateDisk` becomes the flag `--late-disk`. */
export function describeModel<Values>(model: {
  readonly name: string
  readonly description: string
  readonly bounds: { readonly [Key in keyof Values]: Bound<Values[Key]> }
  readonly space: (bounds: Values) => Space
}): Explorable {
  const bounds = Object.entries<Bound<unknown>>(model.bounds)
  const flagOf = (key: string): string => key.replaceAll(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`)
  const parameters = bounds.map(([key, { description, fallback, least, most }]) =>
    parameter(flagOf(key), description, fallback, least, most),
  )

  return {
    name: model.name,
    description: model.description,
    parameters,
    space: (chosen) => {
      const values = bounds.map(([key, { read, fallback }]) => [key, read(chosen[flagOf(key)] ?? fallback)])
      return model.space(Object.fromEntries(values) as Values)
    },
  }
}
