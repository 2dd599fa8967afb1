import { withSwitches } from 'synod/internal/core'
import type { Setting } from './options.ts'

// Each setting of `synod start` is declared once, as a row of a table. The row defines its flag, environment variable,
// key in the configuration file, help and default. The types below derive the field's name and type from it too:
//
//   { flag: '--max-learners', argument: 'count', fallback: 1, parse: integerIn(0, 100) }  ->  maxLearners: number

/** A list of settings, whose type remembers the field that each row defines. */
export type SettingTable<Values> = readonly Setting[] & {
  /** Exists only for the compiler. */
  readonly fields?: Values
}

type HasDefault = { readonly fallback: unknown }

/**
 * Declares a table. It returns the rows unchanged, and exists only to compute their type: a required field for each row
 * with a default (`fallback`), and an optional field for each other row.
 */
export function settingTable<const Rows extends readonly Setting[]>(
  rows: Rows,
): SettingTable<
  { readonly [Row in Extract<Rows[number], HasDefault> as FieldName<Row['flag']>]: FieldType<Row> } & {
    readonly [Row in Exclude<Rows[number], HasDefault> as FieldName<Row['flag']>]?: FieldType<Row>
  }
> {
  return rows
}

/** The fields of a table, with the defaults filled in. */
export type ValuesOf<Table> = Table extends { readonly fields?: infer Values } ? Values : never

/**
 * Combines the fields of several tables, given as a union, into one type. For tables with the fields `{ a: string }`
 * and `{ b: number }`, the result is `{ a: string } & { b: number }`.
 *
 * TypeScript has no operator that turns a union into an intersection, so this uses the usual idiom. Each table becomes
 * a function that takes the table's fields, and the compiler is asked for an argument that all those functions accept.
 */
export type MergedValues<Tables> = AsFunctions<Tables> extends (values: infer Merged) => void ? Merged : never

/** A union with one function for each table. `extends unknown` makes the compiler treat each table separately. */
type AsFunctions<Tables> = Tables extends unknown ? (values: ValuesOf<Tables>) => void : never

/** `--max-learners` becomes `maxLearners`, as in commander. */
type FieldName<Flag> = Flag extends `--${infer Words}` ? CamelCase<Words> : never

type CamelCase<Words extends string> = Words extends `${infer First}-${infer Rest}`
  ? `${First}${Capitalize<CamelCase<Rest>>}`
  : Words

/**
 * The type of a row's value: one of its `choices`, or else what its `parse` returns, or else the text of its
 * `argument`. A flag without an argument is a boolean, but an environment variable sets it to a string, so read it with
 * `isYes`.
 */
type FieldType<Row> = Row extends { readonly choices: readonly (infer Choice)[] }
  ? Choice
  : Row extends { readonly parse: (text: string) => infer Parsed }
    ? Parsed
    : Row extends { readonly argument: string }
      ? string
      : boolean | string

/** Returns a copy of `given` in which each missing setting has its default. */
export function withDefaults<Values>(settings: readonly Setting[], given: Partial<Values>): Values {
  const values: Record<string, unknown> = { ...given }
  for (const { flag, fallback } of settings) {
    if (fallback !== undefined) values[fieldName(flag)] ??= fallback
  }
  return values as Values
}

/** Converts the settings that are booleans. A program that embeds the server may pass text such as 'false' for them. */
export function withBooleans<Values extends object>(settings: readonly Setting[], values: Values): Values {
  const booleans = settings.filter(({ argument }) => argument === undefined)
  const names = booleans.map(({ flag }) => fieldName(flag) as keyof Values & string)
  return withSwitches(values, names)
}

function fieldName(flag: string): string {
  const words = flag.slice('--'.length)
  return words.replaceAll(/-(.)/g, (_, initial: string) => initial.toUpperCase())
}
