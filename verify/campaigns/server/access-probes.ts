import { isError, present } from 'synod/internal/core'
import { clientUrlOf } from '../../../packages/server/src/simulation/member-configs.ts'

// Finds out which calls a simulated member serves for a user, even while that member has no quorum.

/**
 * A restarted member first looks for a leader, and only then serves its own data. This timeout outlasts that search.
 */
const probeTimeoutMs = 3000

/** A call that tests whether access is granted. It goes to the JSON gateway, which has the same handlers as gRPC. */
export interface Probe {
  readonly path: string
  readonly body: object
}

/** Makes the calls at once, and returns the paths of those that were served. */
export async function servedAmong(
  member: string,
  probes: readonly Probe[],
  token: string | undefined,
): Promise<string[]> {
  const responses = await Promise.all(probes.map(async (probe) => responseTo(member, probe, token)))
  return probes.filter((_, i) => responses[i] !== undefined).map(({ path }) => path)
}

/** Returns the first chunk of the response's body, or undefined if the call was refused or got no response. */
export async function responseTo(member: string, { path, body }: Probe, token?: string): Promise<string | undefined> {
  // The first header tells the member that its own state is good enough, so that it does not wait for a quorum.
  const headers = { 'grpc-metadata-synod-serializable': 'true', ...(token !== undefined && { authorization: token }) }
  const request = { method: 'POST', headers, body: JSON.stringify(body), signal: AbortSignal.timeout(probeTimeoutMs) }

  try {
    const response = await fetch(`${clientUrlOf(member)}/v3/${path}`, request)
    const reader = present(response.body ?? undefined, 'the gateway sends a body').getReader()
    const { value } = await reader.read()
    await reader.cancel()

    // A streaming call, such as a snapshot, reports its error in the body, even with a successful HTTP status.
    const text = Buffer.from(value ?? []).toString()
    return response.ok && !text.startsWith('{"error"') ? text : undefined
  } catch (error) {
    const isUnanswered = isError(error) && (error.message === 'fetch failed' || error.name === 'TimeoutError')
    if (isUnanswered) return undefined
    throw error
  }
}
