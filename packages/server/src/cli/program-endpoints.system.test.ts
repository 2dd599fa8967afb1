import { describe, expect, test } from 'vitest'
import { freePorts } from '../../test/fixtures/ports.ts'
import { run, runCommandInProcess } from '../../test/fixtures/processes.ts'

// Goal: a command connects to the endpoints that it was given, and names those that it cannot reach. `run` runs a
// `synod` command in a process of its own.

describe('endpoints', () => {
  test('environment variables apply, and flags override them', async () => {
    const env = { SYNOD_ENDPOINTS: '127.0.0.1:1', SYNOD_COMMAND_TIMEOUT: '200ms' }

    const [fromVariable, fromFlag] = await Promise.all([
      run(['get', 'a'], { env }),
      run(['get', 'a', '--endpoints', '127.0.0.1:2'], { env }),
    ])

    // Nothing listens at either port, so each error names the endpoint that the command has tried.
    expect(fromVariable.stderr).toContain('http://127.0.0.1:1:')
    expect(fromFlag.stderr).toContain('http://127.0.0.1:2:')
  })

  test('if no server listens, a write and a read fail definitely, and name the endpoint', async () => {
    const port = await freePorts(1)
    const endpoints = `127.0.0.1:${port}`

    for (const args of [
      ['put', 'a', '1'],
      ['get', 'a'],
    ]) {
      const { code, stderr } = await runCommandInProcess([...args, '--endpoints', endpoints])
      // Code 1 means that the request was certainly not applied. An unknown outcome has an exit code of its own.
      expect(code).toBe(1)
      expect(stderr).toContain(`http://${endpoints}`)
      expect(stderr).toContain('Is it running?')
    }
  })
})
