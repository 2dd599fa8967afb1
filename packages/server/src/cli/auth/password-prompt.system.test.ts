import { spawn } from 'node:child_process'
import { expect, test } from 'vitest'
import { startedNode } from '../../../test/fixtures/started-node.ts'
import { main, runCommandInProcess } from '../../../test/fixtures/processes.ts'

// Goal: passwords that are typed in a terminal stay hidden. Method: run `synod` (the file `main`) in a pseudo-terminal,
// against a server in this process. A low `bcryptCost` makes logins fast.

/** Runs a command in a terminal (util-linux's `script`), types each answer after its prompt, and returns the screen. */
async function inTerminal(args: readonly string[], ...inputs: string[]): Promise<{ code: unknown; shown: string }> {
  const words = [process.execPath, main, ...args].map((word) => `'${word}'`).join(' ')
  const child = spawn('script', ['-qfec', words, '/dev/null'], { stdio: ['pipe', 'pipe', 'inherit'] })
  const ended = new Promise((resolve) => {
    child.on('close', resolve)
  })
  let shown = ''
  for await (const piece of child.stdout) {
    shown += String(piece)
    if (shown.endsWith(': ')) child.stdin.write(inputs.shift() ?? '')
  }
  return { code: await ended, shown: shown.replaceAll('\r\n', '\n') }
}

test.runIf(process.platform === 'linux')('a terminal does not show the passwords that it asks for', async () => {
  const node = await startedNode({ bcryptCost: 4 })
  const add = ['user', 'add', 'root', '--endpoints', node.url]
  const prompts = 'New password for root: \nRepeat the password: \n'
  const ctrlC = '\u0003'
  const backspace = '\u007F'

  const differ = { code: 2, shown: `${prompts}synod: the two passwords differ: nothing was changed\n` }
  expect(await inTerminal(add, 'hidden\r', 'other\r')).toEqual(differ)

  const interruptedCode = 130
  expect(await inTerminal(add, ctrlC)).toEqual({ code: interruptedCode, shown: 'New password for root: \n' })

  // A typing error can be corrected.
  expect(await inTerminal(add, `hiddem${backspace}n\r`, 'hidden\r')).toEqual({
    code: 0,
    shown: `${prompts}User root created\n`,
  })

  // The login prompt hides the password too.
  for (const words of ['user grant-role root root', 'auth enable'])
    expect(await runCommandInProcess([...words.split(' '), '--endpoints', node.url])).toMatchObject({ code: 0 })
  expect(await inTerminal(['user', 'list', '--user', 'root', '--endpoints', node.url], 'hidden\r')).toEqual({
    code: 0,
    shown: 'Password for root: \nroot\n',
  })
})
