import { afterEach, describe, expect, test } from 'vitest'
import { Flag, FrameType } from '../http2/frames.ts'
import { Code } from '../index.ts'
import { block, frame, hello, isAnswer, open } from '../../../test/fixtures/grpc/raw-client.ts'
import { closeAll, dial, start } from '../../../test/fixtures/grpc/sample-servers.ts'

// A request's path must match a route exactly. The server that `start` creates has the route `/t.T/Echo`.
//
// `dial` opens a raw socket, to which a test writes HTTP/2 frames: `hello` is a client's preface and SETTINGS,
// `open(1, path)` is the HEADERS frame of a call on stream 1, and `block` is only that frame's payload.

afterEach(closeAll)

describe('paths', () => {
  test.each([
    ['t.T/Echo', 'malformed method name: "t.T/Echo"'],
    ['/t.T/Echo/', 'unknown service t.T/Echo'],
    ['/t.T/EchoX', 'unknown method EchoX for service t.T'],
    ['/t.T/Ech', 'unknown method Ech for service t.T'],
    ['//t.T/Echo', 'unknown service /t.T'],
    ['/T.T/Echo', 'unknown service T.T'],
    ['/t.T/Echo?x=1', 'unknown method Echo?x=1 for service t.T'],
    // The error text is percent-encoded, which turns % into %25.
    ['/t.T/%45cho', 'unknown method %2545cho for service t.T'],
    ['/__proto__/x', 'unknown service __proto__'],
  ])('%s matches no route, and fails with code 12 before its body is read', async (path, text) => {
    const { server, port } = await start()
    const wire = dial(port)

    // A PING marks the point up to which the server has read.
    const noFlags = 0
    const connectionStreamId = 0
    const ping = frame(FrameType.ping, noFlags, connectionStreamId, Buffer.alloc(8))
    wire.socket.write(Buffer.concat([hello, open(1, path), ping]))
    // The response must precede the acknowledgment of the PING, although no body was sent.
    const frames = await wire.until((seen) => seen.some(({ type }) => type === FrameType.ping))

    // The server does not compress its strings, so the status and the text can be found in the raw header block.
    const answer = frames.find(({ type }) => type === FrameType.headers)?.payload.toString('latin1')
    expect(answer).toContain(String(Code.unimplemented))
    expect(answer).toContain(text)
    // The last entry counts all unknown paths.
    expect(server.counters.methods.at(-1)).toMatchObject({ path: '', started: 1 })
    expect(server.counters.methods.at(-1)?.handled[Code.unimplemented]).toBe(1)
  })

  test('an unknown path is reported before an invalid deadline', async () => {
    const { port } = await start()
    const wire = dial(port)
    const headers = block('/t.T/Nope', [['grpc-timeout', 'soon']])

    wire.socket.write(Buffer.concat([hello, frame(FrameType.headers, Flag.endHeaders, 1, headers)]))
    const frames = await wire.until(isAnswer(1))

    const response = frames.find(({ type }) => type === FrameType.headers)?.payload.toString('latin1')
    expect(response).toContain('unknown method')
  })
})
