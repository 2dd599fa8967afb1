import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, expect, test } from 'vitest'
import { bundledLibraryFlags } from '../../scripts/bundled-library.ts'
import { Subprocess } from '../../scripts/subprocess.ts'
import { freePorts } from '../free-ports.ts'

// Goal: the programs in docs/learn/blockchains.md work as the page says. Method: run them, with only the ports changed.

const flags = await bundledLibraryFlags()
const folder = mkdtempSync(join(tmpdir(), 'synod-manual-chain-'))
const nodes: Subprocess[] = []

afterAll(async () => {
  for (const node of nodes) await node.kill()
  rmSync(folder, { recursive: true })
})

function startNode(...args: string[]): Subprocess {
  const node = new Subprocess(process.execPath, [...flags, 'run.mjs', ...args], { cwd: folder })
  nodes.push(node)
  return node
}

test('four members make a payment, and a late joiner learns of it', { timeout: 400_000 }, async () => {
  // The page has two programs: one sets the chain up, and one runs a node. It uses ports from 7001 on.
  const page = readFileSync('docs/learn/blockchains.md', 'utf8')
  const [setup = '', run = ''] = Array.from(page.matchAll(/^```js\n([^]*?)^```/gm), ([, program]) => program)
  const firstPort = await freePorts(5)
  const withFreePorts = run.replaceAll(/localhost:700(\d)/g, (_, n) => `localhost:${firstPort + Number(n) - 1}`)
  writeFileSync(join(folder, 'setup.mjs'), setup)
  writeFileSync(join(folder, 'run.mjs'), withFreePorts)

  const paid = /^[1-9]\d* blocks are irreversible, and bob has 4$/m

  await new Subprocess(process.execPath, [...flags, 'setup.mjs'], { cwd: folder }).succeeded()
  for (const name of ['a', 'b', 'c']) startNode(name)
  const member = startNode('d')
  await expect.poll(() => member.output, { timeout: 180_000 }).toMatch(paid)

  const joiner = startNode('e', `localhost:${firstPort + 4}`)
  await expect.poll(() => joiner.output, { timeout: 180_000 }).toMatch(paid)
})
