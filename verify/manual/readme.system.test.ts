import { readFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { Machines } from './machines.ts'
import { runPage } from './run-page.ts'

// Goal: every snippet of the README works as printed. Method: follow it as a reader would, with only the ports changed.

const readme = readFileSync('README.md', 'utf8')

test('the snippets of the README work', { timeout: 400_000 }, async () => {
  using machines = await Machines.create()

  // Throws at the first step that fails, and for a program that is not saved as a file.
  const stepCount = await runPage('README.md', machines)

  expect(stepCount).toBeGreaterThan(0)
})

test('a command of the README runs each program that it saves', () => {
  const saved = Array.from(readme.matchAll(/<!-- test: file (\S+) -->/g), ([, file]) => file)
  const started = Array.from(readme.matchAll(/^(?:\w+=\w+ )*node (\S+)/gm), ([, file]) => file)

  expect(saved).not.toEqual([])
  expect(new Set(started)).toEqual(new Set(saved))
})

test('only the commands that install and test Synod are skipped', () => {
  // `runPage` passes over a block after the directive `skip`, and over a block of text that has no directive.
  const blocks = readme.matchAll(
    /(?:<!-- test: (?<directive>.*) -->\n\n)?^ *```(?<language>\w*)\n(?<code>[^]*?)^ *```/gm,
  )
  const skipped = Array.from(blocks).flatMap(({ groups }) => {
    const { directive, language = '', code = '' } = groups ?? {}
    const isSkipped = directive === undefined ? ['', 'text'].includes(language) : directive.startsWith('skip')
    return isSkipped ? code.replaceAll(/ +#.*/g, '').trim().split('\n') : []
  })

  // `.ci/run` runs `npm ci` and `npm test`, and verify/installation installs from git. A hidden step runs `npm start`.
  expect(skipped).toEqual(['npm ci && npm start', 'npm ci && npm test', 'npm install git+file:///path/to/synod'])
})
