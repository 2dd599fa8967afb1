/** As much of the client protocol as Mallory needs. See "Client connections" in docs/contribute/formats.md. */
import { connect } from 'node:net'
import { createInterface } from 'node:readline'

/** A message is one line: a JSON head, optionally followed by a tab and a value. */
export interface Message {
  readonly head: Readonly<Record<string, unknown>>
  readonly value: string
}

export function messageOf(head: Message['head'], value?: string): string {
  return value === undefined ? `${JSON.stringify(head)}\n` : `${JSON.stringify(head)}\t${value}\n`
}

export function readMessage(line: string): Message {
  const [head = '', ...fields] = line.split('\t')
  return { head: JSON.parse(head) as Message['head'], value: fields.join('\t') }
}

/** Connects to a member, sends the request if there is one, and returns the first message of one of these types. */
export async function exchange(address: string, request: string, types: readonly string[]): Promise<Message> {
  const { hostname, port } = new URL(`tcp://${address}`)
  const socket = connect(Number(port), hostname)
  socket.write(messageOf({ type: 'hello', version: 1, client: 'mallory' }) + request)

  for await (const line of createInterface(socket)) {
    const message = readMessage(line)
    if (!types.includes(String(message.head['type']))) continue

    socket.destroy()
    return message
  }
  throw new Error(`${address} has closed the connection`)
}
