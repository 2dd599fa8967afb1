import { Session } from 'node:inspector/promises'

export const sourceRoot: URL = new URL('../../packages/synod/src/', import.meta.url)

/** A named function in the `synod` package. */
export interface FunctionCoverage {
  /** Relative to `sourceRoot`. */
  readonly file: string
  readonly name: string
  /** Distinguishes functions that share a name. */
  readonly offset: number
  readonly hasRun: boolean
}

// Importing this module starts the measurement in the current thread. Load the code to be measured afterwards.
const session = new Session()
session.connect()
await session.post('Profiler.enable')
await session.post('Profiler.startPreciseCoverage', { callCount: false, detailed: false })

/** Returns the coverage since the last call. V8 omits the functions inside a function that has not run. */
export async function takeCoverage(): Promise<FunctionCoverage[]> {
  const { result } = await session.post('Profiler.takePreciseCoverage')
  return result
    .filter(({ url }) => url.startsWith(sourceRoot.href))
    .flatMap(({ url, functions }) =>
      functions.flatMap(({ functionName: name, ranges: [body] }) => {
        // V8 gives class field initializers names in angle brackets.
        if (body === undefined || name === '' || name.startsWith('<')) return []
        return { file: url.slice(sourceRoot.href.length), name, offset: body.startOffset, hasRun: body.count > 0 }
      }),
    )
}
