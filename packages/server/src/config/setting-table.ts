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
 * The fields of all tables in a union, as one type. Each table becomes a function of its fields. The only parameter
 * type that fits all those functions is the intersection of the fields, which the compiler then infers.
 */
export type MergedValues<Tables> = (Tables extends unknown ? (values: ValuesOf<Tables>) => void : never) extends (
  values: infer Merged,
) => void
  ? Merged
  : never

/** `--max-learners` becomes `maxLearners`, as in commander. */
type FieldName<Flag> = Flag extends `--${infer Words}` ? CamelCase<Words> : never

type CamelCase<Words extends string> = Words extends `${infer First}-${infer Rest}`
  ? `${First}${Capitalize<CamelCase<Rest>>}`
  : Words

/** A flag without an argument is a boolean. Its environment variable gives a string, so read it with `isYes`. */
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

function fieldName(flag: string): string {
  const words = flag.slice('--'.length)
  return words.replaceAll(/-(.)/g, (_, initial: string) => initial.toUpperCase())
}
