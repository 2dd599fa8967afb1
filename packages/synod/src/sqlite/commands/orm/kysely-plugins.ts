// oxlint-disable no-restricted-imports -- an optional peer, which only `synod/kysely` loads
import { inspect, isDeepStrictEqual } from 'node:util'
import type { CompiledQuery, KyselyPlugin, QueryExecutor, QueryResult, RootOperationNode, UnknownRow } from 'kysely'
import { sharedWeakMap } from '../../../core/index.ts'

// A Kysely plugin may transform a statement, and its result. The second step is asynchronous, so Synod's synchronous
// `execute` cannot perform it. This file finds out whether that step would change anything, and throws if so.

/** The plugins with which each statement was compiled. Kysely keeps them in a private field of the builder. */
const pluginsOf: WeakMap<CompiledQuery, readonly KyselyPlugin[]> = sharedWeakMap('kyselyPlugins')

/** Makes an executor note the plugins of each statement that it compiles. */
export function notePlugins(executor: QueryExecutor): void {
  const compileQuery = executor.compileQuery.bind(executor)
  executor.compileQuery = <Row>(node: RootOperationNode, queryId: CompiledQuery['queryId']) => {
    const query = compileQuery<Row>(node, queryId)
    if (executor.plugins.length > 0) pluginsOf.set(query, executor.plugins)
    return query
  }
}

/**
 * Throws unless each of the statement's plugins leaves these rows as they are. Do not reword the errors: they become
 * the stored outcomes of commands.
 */
export function checkPlugins(query: CompiledQuery, rows: readonly UnknownRow[]): void {
  for (const plugin of pluginsOf.get(query) ?? []) {
    const transformed = transformAtOnce(plugin, query, rows)
    if (isDeepStrictEqual(transformed.rows, rows)) continue

    throw new TypeError(
      'a Kysely plugin changes the rows of this statement, but `execute` cannot apply plugins to results: build the ' +
        'statement without that plugin, such as CamelCasePlugin or ParseJSONResultsPlugin, and convert the rows yourself',
    )
  }
}

/** Returns the plugin's result for a copy of the rows. Throws if that result is not available synchronously. */
function transformAtOnce(
  plugin: KyselyPlugin,
  { queryId }: CompiledQuery,
  rows: readonly UnknownRow[],
): QueryResult<UnknownRow> {
  // A plugin that awaits nothing returns a promise that is already fulfilled. Only `inspect` can see its value without
  // waiting, and it calls this method of the value. The method survives `{ ...result, rows }`, as plugins write it.
  let transformed: QueryResult<UnknownRow> | undefined
  const capture = (value: QueryResult<UnknownRow>): void => void (transformed = value)
  const result = {
    rows: rows.map((row) => ({ ...row })),
    [inspect.custom](): string {
      capture(this)
      return ''
    },
  }

  const promise = Promise.resolve(plugin.transformResult({ queryId, result }))
  inspect(promise, { depth: 1, customInspect: true })
  if (transformed !== undefined) return transformed

  // If the promise is rejected, the error below reports that through its cause.
  promise.catch(() => undefined)
  throw new TypeError(
    '`execute` cannot tell whether a Kysely plugin changes the rows of this statement: build the statement without ' +
      "that plugin, or let its `transformResult` return its argument's `result` without awaiting anything",
    { cause: promise },
  )
}
