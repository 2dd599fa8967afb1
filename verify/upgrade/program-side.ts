// How the user's programs in this folder respond to the upgrade check, whose side is in channel.ts.
import { Rejected, Unknown, type Replicated, type ReplicateOptions } from 'synod'

export type Options = Omit<ReplicateOptions<unknown, unknown, unknown, unknown>, 'machine' | 'perform'>

export type Failure = 'rejected' | 'unknown'

export type Response = { readonly result: unknown } | { readonly failure: Failure }

/** Returns undefined for an error that no fault can have caused. */
type FailureOf = (error: unknown) => Failure | undefined

/** The requests to which every member responds, whatever its machine. */
export type MemberRequest = { readonly type: 'index' } | { readonly type: 'finalize' }

type Member = Pick<Replicated<unknown, never, unknown>, 'metrics' | 'finalizeUpgrade' | 'close' | 'closed'>

const print = (message: string, fields: object = {}): void => console.log(message, JSON.stringify(fields))

export const log = { debug: () => undefined, info: print, warn: print, error: print }

/** Responds to the parent process's requests. Any error that is not a `Failure` ends the process. */
export function serve(respond: (request: never) => Promise<unknown>, failureOf: FailureOf = failureOfCall): void {
  process.on('message', ([id, request]: readonly [number, never]) => {
    void responseTo(respond(request), failureOf).then((response) => process.send?.([id, response]))
  })
  print('the program serves')
}

/** Serves until the member stops, and then ends the process. */
export async function serveAsMember(member: Member, respond: (request: never) => Promise<unknown>): Promise<never> {
  process.on('SIGTERM', () => void member.close())
  serve(async (request: MemberRequest) => {
    if (request.type === 'index') return member.metrics().decidedIndex
    if (request.type === 'finalize') return member.finalizeUpgrade()
    return respond(request)
  })

  const halt = await member.closed
  if (halt !== undefined) print(halt.message)
  process.exit(halt === undefined ? 0 : 1)
}

/** Returns whether this member, named `self`, is the one that should lead, and does. */
export async function handOverTo(
  name: string,
  member: Pick<Replicated<unknown, never, unknown>, 'leads' | 'transferLeadership'>,
  self: string | undefined,
): Promise<boolean> {
  if (member.leads && name !== self) await member.transferLeadership(name)
  return member.leads && name === self
}

export function failureOfCall(error: unknown): Failure | undefined {
  if (error instanceof Rejected) return 'rejected'
  return error instanceof Unknown ? 'unknown' : undefined
}

async function responseTo(call: Promise<unknown>, failureOf: FailureOf): Promise<Response> {
  try {
    // JSON would drop an undefined result.
    return { result: (await call) ?? null }
  } catch (error) {
    const failure = failureOf(error)
    if (failure === undefined) throw error
    return { failure }
  }
}
