import type { Subprocess } from '../../../scripts/subprocess.ts'

// Lets a benchmark call functions in a child process, one call at a time.

type AsyncMethods = Readonly<Record<string, (...args: never[]) => Promise<unknown>>>

/** The parent names a method, and gets its result as the next message. */
interface Request {
  readonly method: string
  readonly args: readonly unknown[]
}

type ResultOf<Method> = Method extends (...args: never[]) => Promise<infer Result> ? Result : never

export type RemoteCall<Methods extends AsyncMethods> = <Name extends keyof Methods & string>(
  child: Subprocess,
  method: Name,
  ...args: Parameters<Methods[Name]>
) => Promise<ResultOf<Methods[Name]>>

/** Returns the function with which the parent calls the methods that a child serves. */
export function remoteCall<Methods extends AsyncMethods>(): RemoteCall<Methods> {
  return async (child, method, ...args) => child.ask({ method, args } satisfies Request)
}

/** Tells the parent that this process is ready, and serves its calls until it disconnects. */
export function serveMethods(methods: AsyncMethods): void {
  /** A failure is an unhandled rejection, which prints the error and ends this process and the benchmark. */
  async function respond({ method, args }: Request): Promise<void> {
    const called = methods[method]
    if (called === undefined) throw new Error(`there is no method ${method}`)

    const result: unknown = await Reflect.apply(called, undefined, args)
    process.send?.(result ?? null)
  }

  process.on('message', (request: Request) => void respond(request))
  process.on('disconnect', () => process.exit())
  process.send?.('ready')
}
