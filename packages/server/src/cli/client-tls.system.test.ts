import { expect, onTestFinished, test } from 'vitest'
import { serve } from 'synod/internal/grpc'
import { TestAuthority } from '../../test/fixtures/certificates.ts'
import { silent } from '../../test/fixtures/one-node.ts'
import { runCommandInProcess } from '../../test/fixtures/processes.ts'
import { startedNode } from '../../test/fixtures/started-node.ts'

// Goal: a command explains why a TLS handshake failed. Its failure is "definite": it exits with 1, and does not call the
// outcome unknown.
//
// `startedNode` gives a plaintext server.

/** Starts a TLS server with a certificate from an unknown CA. It has no routes, since no test gets as far as a call. */
async function startTlsServer(): Promise<string> {
  const authority = new TestAuthority()
  const issued = authority.issue({ purposes: ['server'] })
  const server = serve({
    routes: new Map(),
    log: silent,
    tls: {
      options: () => ({ cert: issued.certificate, key: issued.key }),
      onRenewed: () => () => undefined,
      requiresCertificate: false,
      refuses: () => undefined,
    },
  })
  onTestFinished(() => server.close())
  return `127.0.0.1:${(await server.listen('127.0.0.1', 0)).port}`
}

test.each(['doctor', 'status'])("%s says that it has rejected the member's certificate", async (command) => {
  const { code, stdout } = await runCommandInProcess([command, '--endpoints', `https://${await startTlsServer()}`])

  expect(code).toBe(1)
  expect(stdout).toContain('this command does not trust it: its certificate was issued by an untrusted CA')
  expect(stdout).not.toContain('refuse')
})

test('mixing plaintext and TLS gives an explanation and a definite failure', async () => {
  const secure = await startTlsServer()
  const node = await startedNode()
  const mismatches = [
    { flags: ['--endpoints', secure], message: 'This port requires TLS: use https://, and pass its CA with --cacert' },
    {
      flags: ['--endpoints', node.url.replace('http:', 'https:'), '--insecure-skip-tls-verify'],
      message:
        'the other side speaks plaintext where TLS is expected: check whether the URL should be http:// or https://',
    },
  ]

  for (const { flags, message } of mismatches) {
    for (const command of [['put', 'a', '1'], ['get', 'a'], ['status']]) {
      const { code, stdout, stderr } = await runCommandInProcess([...command, ...flags])
      expect(code).toBe(1)
      expect(stdout + stderr).toContain(message)
      expect(stderr).not.toContain('unknown')
    }
  }

  // Another member may be asked instead.
  expect(await runCommandInProcess(['put', 'a', '1', '--endpoints', `${secure},${node.url}`])).toMatchObject({
    code: 0,
  })
})
