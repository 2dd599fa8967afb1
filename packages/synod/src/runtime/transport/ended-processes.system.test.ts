import type { Socket } from 'node:net'
import { afterEach, expect, test } from 'vitest'
import { eventually } from '../../../test/fixtures/transport/eventually.ts'
import { readHandshakeAnswer } from '../../../test/fixtures/transport/exchanges.ts'
import {
  cleanUp,
  dial,
  frame,
  greeting,
  start,
  type TransportNode,
} from '../../../test/fixtures/transport/transport-fixture.ts'
import type { Channel } from '../../core/index.ts'

// Goal: the messages of an ended process do not outlive it for long, which the repair of Raft and Multi-Paxos assumes.
//
// Method: bare sockets play the processes of member x. A process ends as if its machine had vanished, so its sockets stay
// open. A frame that is written to one of them afterwards stands for a message that the network has delayed.

const channels: readonly Channel[] = ['urgent', 'bulk', 'snapshot']
/** The contents of the two frames. */
const delayed = 1
const current = 2

afterEach(cleanUp)

async function connect(receiver: TransportNode, process: string, channel: Channel): Promise<Socket> {
  const socket = await dial(receiver.port)
  // The receiver may reset the connection.
  socket.on('error', () => {})
  socket.write(greeting({ process, channel }))
  await readHandshakeAnswer(socket)
  return socket
}

const receivedBy = ({ recorder }: TransportNode): unknown[] => recorder.frames.map(({ bytes }) => bytes[0])

test.for(channels)('nothing arrives from an ended process once its successor has connected on %s', async (channel) => {
  // With this limit, no connection is closed for its silence.
  const a = await start('a', {}, { tick: 5, silentTicksMax: 1_000_000 })
  const oldSockets = await Promise.all(channels.map(async (each) => connect(a, 'ended', each)))
  const successor = await connect(a, 'successor', channel)

  for (const socket of oldSockets) socket.write(frame(delayed))
  successor.write(frame(current))

  await eventually(() => expect(oldSockets.filter(({ closed }) => !closed)).toHaveLength(0))
  await eventually(() => expect(receivedBy(a)).toEqual([current]))
})

test('a peer that the successor cannot reach closes the connections of the ended process for their silence', async () => {
  const a = await start('a', {}, { tick: 5, silentTicksMax: 4 })

  const oldSockets = await Promise.all(channels.map(async (each) => connect(a, 'ended', each)))

  await eventually(() => expect(oldSockets.filter(({ closed }) => !closed)).toHaveLength(0))
})
