import { createServer } from 'node:net'
import type { AddressInfo } from 'node:net'
import { describe, expect, onTestFinished, test } from 'vitest'
import { freePorts } from '../../../test/fixtures/ports.ts'
import { runCommandInProcess } from '../../../test/fixtures/processes.ts'
import { startedNode } from '../../../test/fixtures/started-node.ts'

// Goal: an error names the flags of the cluster that caused it. Method: one running node, and one side that fails.
//
// `startedNode` gives a server with the real API, but with a fake replica in place of a cluster.

/** Responds to plaintext with an alert, as a TLS server may. */
async function tlsEndpoint(): Promise<string> {
  // A TLS record: the type (alert), the version 3.3, the length 2, and then "fatal" and "protocol version".
  const alert = Uint8Array.of(0x15, 3, 3, 0, 2, 2, 70)
  const server = createServer((socket) =>
    socket
      .on('error', () => socket.destroy())
      .resume()
      .end(alert),
  )
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve))
  onTestFinished(() => void server.close())
  return `127.0.0.1:${(server.address() as AddressInfo).port}`
}

describe.each(['compare', 'make-mirror'])('%s', (command) => {
  const errorOf = async (source: string, destination: string, ...flags: string[]): Promise<string> =>
    (await runCommandInProcess([command, destination, '--endpoints', source, ...flags])).stderr

  test('names the side that is not running', async () => {
    const { url } = await startedNode()
    const stopped = `127.0.0.1:${await freePorts(1)}`

    expect(await errorOf(url, stopped)).toMatch(/^synod: destination: .*\n.*Check the <destination> argument\.\n$/)
    expect(await errorOf(stopped, url)).toContain('Check --endpoints')
  })

  test("names the destination's TLS flags", async () => {
    const { url } = await startedNode()

    expect(await errorOf(url, await tlsEndpoint())).toContain('pass its CA with --dest-cacert')
    expect(await errorOf(url, url, '--dest-insecure-skip-tls-verify')).toContain(`<destination>: ${url} is plaintext`)
  })
})
