import { table } from '../engines/tables.ts'
import type { Panel } from './plot.ts'
import type { Results } from '../loaded-cluster.ts'
import { median } from '../median.ts'
import { allFigures, type FigureName, formatVerdict, type Values } from './figures.ts'

/** A row at one key count. Its name includes the count. */
interface MeasuredRow {
  readonly name: string
  readonly keys: number
}

const servers = ['etcd', 'synod'] as const
type Server = (typeof servers)[number]

/** Both servers' figures by key count. */
export class Comparison {
  private readonly sizes: readonly number[]
  private readonly rows: readonly MeasuredRow[]
  private readonly results: Results<Values>

  constructor(rows: readonly MeasuredRow[], results: Results<Values>) {
    this.rows = rows
    this.results = results
    this.sizes = [...new Set(rows.map(({ keys }) => keys))]
  }

  /** Returns a Markdown table, with Synod's last value checked against its target. */
  table(): string {
    const head = ['', 'server', ...this.sizes.map((size) => `${size.toLocaleString('en')} keys`), 'ratio', 'target']
    const last = this.sizes.at(-1) ?? 0
    const lines = allFigures.flatMap(([name, { title, target }]) => {
      const theirs = this.value('etcd', name, last)
      const ours = this.value('synod', name, last)
      if (Number.isNaN(theirs) && Number.isNaN(ours)) return []

      const cells = (server: Server): string[] => this.sizes.map((size) => textOf(this.value(server, name, size)))
      return [
        [title, 'etcd', ...cells('etcd'), '', ''],
        [
          '',
          'Synod',
          ...cells('synod'),
          textOf(ours / theirs),
          target === undefined ? '' : formatVerdict(target, theirs, ours),
        ],
      ]
    })
    return table(head, lines)
  }

  /** A diagram of each figure that has several points. */
  panels(): Panel[] {
    return allFigures.flatMap(([name, { title }]) => {
      const lines = servers.map((server) => ({
        name: server === 'synod' ? 'Synod' : server,
        points: this.sizes
          .map((size) => [size, Number(this.value(server, name, size).toPrecision(3))] as const)
          .filter(([, value]) => value > 0),
      }))
      if (lines.some(({ points }) => points.length < 2)) return []
      return [{ title: title.replaceAll('`', ''), across: 'keys', up: '', lines }]
    })
  }

  /** Returns the median of all rounds, or NaN if the figure was not measured. */
  private value(server: Server, name: FigureName, size: number): number {
    const rounds = this.rows
      .filter(({ keys }) => keys === size)
      .flatMap((row) => this.results.get(`${server} ${row.name}`) ?? [])
    return median(rounds.flatMap((values) => values[name] ?? []))
  }
}

function textOf(value: number): string {
  if (Number.isNaN(value)) return ''
  return value >= 100 ? Math.round(value).toLocaleString('en') : String(Number(value.toPrecision(2)))
}
