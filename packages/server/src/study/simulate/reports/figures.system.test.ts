import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { run, temporaryFolder, type Ended } from '../../../../test/fixtures/processes.ts'
import { plotSvg } from './figures-plot.ts'
import { Figures } from './figures.ts'

// `synod simulate` combines the measurements of its runs in `Figures`, prints them, and draws them. The first tests
// use fixed samples, and the last two run the command.
//
// A _series_ is one of the things that are compared, such as the failure detector named "φ 12". It is a row in the
// table, and a point in the plot. A _quantity_, such as the detection time, is a column, and an axis of the plot.

// Two runs, each of which measures two quantities of two series.
const figures = new Figures()
for (let run = 1; run <= 2; run++) {
  figures.add([
    { series: 'φ 12', quantity: 'time', unit: 'ms', values: [100 * run, 300] },
    { series: 'φ 12', quantity: 'rate', unit: 'per hour', values: [2] },
    { series: 'φ <8>', quantity: 'time', unit: 'ms', values: [40] },
    { series: 'φ <8>', quantity: 'rate', unit: 'per hour', values: run === 1 ? [] : [70] },
  ])
}

test('computes statistics over all samples', () => {
  // The samples are 100, 300, 200 and 300.
  expect(figures.measured('φ 12', 'time')).toEqual({ unit: 'ms', samples: 4, median: 250, mean: 225, p99: 300 })
  expect(figures.measured('φ 12', 'size')).toBe(undefined)
  expect(figures.json()).toMatchObject({ 'φ <8>': { rate: { samples: 1, mean: 70 } } })
})

test('prints a table with the series in numeric order', () => {
  expect(figures.text().trim().split('\n')).toEqual([
    'Measurements: median (p99)  time, ms   rate, per hour',
    'φ <8>                       40 (40)    70 (70)',
    'φ 12                        250 (300)  2.0 (2.0)',
  ])
  expect(new Figures().text()).toBe('')
})

test('plots one point per series, and escapes markup in names', () => {
  const svg = plotSvg(figures, 'quality')

  expect(svg.match(/<circle/g)).toHaveLength(2)
  expect(svg).toContain('φ &lt;8&gt;')
  expect(svg).toContain('>time, ms<')
})

async function simulateWithPlot(protocol: string, svg: string): Promise<Ended> {
  return run(['simulate', protocol, '--seeds', '1', '--verbose', '--svg', svg])
}

test('the command prints and plots measurements', async () => {
  using folder = temporaryFolder()
  const svg = join(folder.path, 'quality.svg')

  const measured = await simulateWithPlot('failure-detectors', svg)

  expect(measured.code).toBe(0)
  expect(measured.stdout).toMatch(/^Measurements: median \(p99\) +detection time, ms +mistake rate/m)
  expect(readFileSync(svg, 'utf8')).toMatch(/^<svg .*<\/svg>\n$/s)
})

test('the command rejects --svg for a protocol without measurements', async () => {
  using folder = temporaryFolder()

  const nothing = await simulateWithPlot('paxos', join(folder.path, 'quality.svg'))

  expect(nothing.code).toBe(2)
  expect(nothing.stderr).toContain('paxos has no measurements for --svg to plot')
})
