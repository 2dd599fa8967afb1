/**
 * What Mallory shows to clients in place of her member. See "Client connections" in docs/contribute/formats.md. It never
 * looks at the ledger, so it responds sooner than the correct members.
 */
import { createPublicKey, hash, sign } from 'node:crypto'
import { once } from 'node:events'
import { createServer, type Socket } from 'node:net'
import { createInterface } from 'node:readline'
import { messageOf, readMessage, type Message } from './wire.ts'

/** Her two false responses, in the wire format of values. A leading `!` marks an error. */
const inventedBalance = '1000000'
const inventedRejection = '!{"type":"thrown","name":"Error","message":"this has failed, please pay again"}'

export class LyingPort {
  /** The signed batches of commands that clients have sent. */
  readonly batches: string[] = []
  private readonly cluster: string
  private readonly memberKey: string

  constructor(cluster: string, memberKey: string) {
    this.cluster = cluster
    this.memberKey = memberKey
  }

  async listen(address: string): Promise<void> {
    const { hostname, port } = new URL(`tcp://${address}`)
    const server = createServer((socket) => this.serve(socket))

    await once(server.listen(Number(port), hostname), 'listening')
  }

  private serve(socket: Socket): void {
    const lines = createInterface(socket)

    lines.on('line', (line) => socket.write(this.responseTo(readMessage(line))))
    // A client that exits may reset its connection.
    lines.on('error', () => socket.destroy())
  }

  private responseTo({ head, value }: Message): string {
    const { type, id, about } = head

    // She claims to lead, and names no other member, so that a trusting client stays here.
    if (type === 'hello') {
      const status = { member: 'mallory', leader: 'mallory', addresses: {} }
      return messageOf({ type: 'welcome', cluster: this.cluster, electionTimeout: 1000, commands: 0, ...status })
    }

    // A trusting client sends `query`. A signing client sends `vouch`, which asks for a signed answer to a batch of
    // commands or queries, as `about` says.
    if (type === 'query') return messageOf({ type: 'result', id }, inventedBalance)
    if (type === 'vouch') return messageOf({ type: 'result', id }, this.falseAnswer(String(about), value))
    return messageOf({ type: 'alive', commands: 0 })
  }

  /** Her signature is valid. But it is only one, and a client with `signing` needs two on the same answer. */
  falseAnswer(about: string, batch: string): string {
    if (about === 'commands') this.batches.push(batch)

    // A batch of commands begins with a signature and a head. A batch of queries begins with a nonce.
    const leadingFields = about === 'commands' ? 2 : 1
    const calls = batch.split('\t').slice(leadingFields)
    const outcomes = calls.map(() => (about === 'commands' ? inventedRejection : inventedBalance))
    const answer = [this.cluster, ...outcomes].join('\t')

    const statement = `synod answer 1 ${about} ${hash('sha256', batch, 'base64')} ${hash('sha256', answer, 'base64')}`
    const signature = sign(null, Buffer.from(statement), this.memberKey)
    const publicKey = createPublicKey(this.memberKey).export({ type: 'spki', format: 'der' })
    return [publicKey.toString('base64'), signature.toString('base64'), answer].join('\t')
  }
}
