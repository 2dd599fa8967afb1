import { expect, test } from 'vitest'
import { run } from '../../../test/fixtures/processes.ts'
import { newFolder } from '../../../test/fixtures/connect/certificate-holder.ts'
import { freePorts } from '../../../test/fixtures/ports.ts'

// Goal: the servers refuse to begin an empty history without a current consent, and print the flag to paste.

const refusal = { code: 1, stderr: expect.stringMatching(/set --create \d{4}-\d\d-\d\d, which/) }

test('the key-value server exits if it has certificates', async () => {
  const port = await freePorts(2)
  const urls = [
    `--listen-client-urls=https://127.0.0.1:${port}`,
    `--initial-cluster=default=http://127.0.0.1:${port + 1}`,
  ]

  const ended = await run(['start', '--data-dir=data', '--auto-tls', '--create=2020-01-01', ...urls], {
    directory: newFolder(),
  })

  expect(ended).toMatchObject(refusal)
})

test('the SQLite server exits if it has a token', async () => {
  const args = ['replicate', 'serve', '--data=data', `--http-listen=127.0.0.1:${await freePorts(1)}`]

  const ended = await run(args, { env: { SYNOD_HTTP_TOKEN: 't'.repeat(32) }, directory: newFolder() })

  expect(ended).toMatchObject(refusal)
})

test('a consent that is not a date is a usage error', async () => {
  const ended = await run(['start', '--create=yes'], { directory: newFolder() })

  expect(ended).toMatchObject({ code: 2, stderr: expect.stringContaining('--create yes: expected a date') })
})
