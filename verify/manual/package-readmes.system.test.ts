import { readFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { Machines } from './machines.ts'
import { runPage } from './run-page.ts'
import { stepsOf } from './steps.ts'

// @module-tag slow
// Its quicker twin is readme.system.test.ts.

// Goal: the README of each published package begins with a program that runs as it stands. Method: follow the README as
// a reader would, with only the ports changed.

const readmes = ['synod', 'client', 'server'].map((name) => `packages/${name}/README.md`)

test.for(readmes)('%s begins with a program that works', { timeout: 400_000 }, async (readme) => {
  const text = readFileSync(readme, 'utf8')
  const [firstStep] = stepsOf(readme, text)
  const firstLanguage = /^```(\w*)/m.exec(text)?.[1]
  expect({ type: firstStep?.type, firstLanguage }).toEqual({ type: 'file', firstLanguage: 'js' })
  expect(text).toContain(`\nnode ${firstStep?.path} `)

  using machines = await Machines.create()
  await runPage(readme, machines)
})
