/**
 * A _tunnel_ is a further connection to a peer's address, for a protocol of the layers above. It has the encryption and
 * the checks of the members' own connections, but the member never sees it, and it cannot delay the log.
 *
 * @module
 */
import { once } from 'node:events'
import type { Socket } from 'node:net'
import { formatVersions, isError, type NodeId } from '../../core/index.ts'
import type { Address } from '../../member/index.ts'
import { startTimeout } from '../../platform/index.ts'
import { shouldOfferNextKey } from '../tls/secret-handshake.ts'
import { isSecret } from '../tls/secrets.ts'
import { helloTo, type TransportContext } from './context.ts'
import { dialPeer } from './dial.ts'
import { encodeGreeting, readAnswer } from './handshake.ts'
import type { Peer } from './peer.ts'
import { ownRelease } from './releases.ts'

/**
 * Tries the peer's addresses in order, and rejects with the last one's error. The caller must listen for the socket's
 * errors at once, and send the first bytes.
 */
export async function openTunnel({ id, addresses }: Peer, context: TransportContext): Promise<Socket> {
  let lastError: unknown

  for (const address of addresses) {
    try {
      return await openAt(address, id, context)
    } catch (error) {
      lastError = error
    }
  }
  throw lastError
}

/** With a list of secrets, this offers the one at `keyIndex`, and then the later ones if the peer refuses it. */
async function openAt(address: Address, id: NodeId, context: TransportContext, keyIndex = 0): Promise<Socket> {
  const { tls, limits, authentication } = context
  const { socket, ready } = dialPeer(address, tls, keyIndex)

  const giveUp = (): void => void socket.destroy(new Error(`no handshake within ${limits.handshakeTimeout} ms`))
  const timer = startTimeout(giveUp, limits.handshakeTimeout)

  try {
    await once(socket, ready)
    const problem = ready === 'secureConnect' ? authentication?.identityProblem(socket, { id, contact: '' }) : undefined
    if (problem !== undefined) throw new Error(`a different member is at this address: ${problem}`)

    const hello = helloTo(id, context)
    socket.write(
      encodeGreeting({
        versions: formatVersions,
        hello,
        channel: 'tunnel',
        process: context.process,
        release: ownRelease,
      }),
    )
    await untilAccepted(socket)
    return socket
  } catch (error) {
    socket.destroy()

    const hasOtherKey = isSecret(tls) && isError(error) && shouldOfferNextKey(error, tls, keyIndex)
    if (hasOtherKey) return await openAt(address, id, context, keyIndex + 1)
    throw error
  } finally {
    clearTimeout(timer)
  }
}

async function untilAccepted(socket: Socket): Promise<void> {
  let received: Uint8Array = new Uint8Array(0)

  for await (const chunk of socket.iterator({ destroyOnReturn: false })) {
    received = Buffer.concat([received, chunk as Uint8Array])
    const answer = readAnswer(received)?.answer
    if (answer === undefined) continue

    if ('refusal' in answer) throw new Error(`refused (${answer.refusal.code}): ${answer.refusal.message}`)
    return
  }
  throw new Error('the peer closed the connection')
}
