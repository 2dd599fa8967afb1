import { appendFileSync, existsSync, mkdirSync, readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Format, Sample } from './format.ts'

/** A sample as it was recorded. */
export interface Golden {
  /** In the form that `plain` returns. */
  readonly value: unknown
  readonly bytes: Uint8Array
}

const bytesPerLine = 32

/** The value as JSON holds it: bytes in hexadecimal, a bigint with `n`, and no undefined fields. */
export function plain(value: unknown): unknown {
  return JSON.parse(
    JSON.stringify(value, function (this: Record<string, unknown>, key, converted: unknown) {
      const field = this[key]
      if (field instanceof Uint8Array) return `0x${Buffer.from(field).toString('hex')}`
      return typeof field === 'bigint' ? `${field}n` : converted
    }),
  )
}

/** The length, then lines of offset, bytes and printable characters. Lines of zeros are left out. */
export function hexDump(bytes: Uint8Array): string {
  const lines = [`${bytes.length} bytes`]
  for (let at = 0; at < bytes.length; at += bytesPerLine) {
    const line = Buffer.from(bytes.subarray(at, at + bytesPerLine))
    if (line.every((byte) => byte === 0)) continue
    const hex = line.toString('hex').replaceAll(/.{8}(?=.)/g, '$& ')
    const text = line.toString('latin1').replaceAll(/[^ -~]/g, '.')
    lines.push(`${at.toString(16).padStart(4, '0')}  ${hex.padEnd(71)}  |${text}|`)
  }
  return lines.join('\n')
}

function parseHexDump([length = '', ...lines]: readonly string[]): Uint8Array {
  const bytes = new Uint8Array(Number.parseInt(length, 10))
  for (const line of lines) {
    const [offset = '', hex = ''] = line.split('  ')
    bytes.set(Buffer.from(hex.replaceAll(' ', ''), 'hex'), Number.parseInt(offset, 16))
  }
  return bytes
}

/** The golden files of one format: `vN.txt` for each version. A sample is its name, its value as JSON, and a hex dump. */
export class GoldenFiles {
  private readonly folder: string

  constructor(root: string, name: string) {
    this.folder = join(root, name)
  }

  /** In ascending order. */
  get versions(): number[] {
    const names = existsSync(this.folder) ? readdirSync(this.folder) : []
    return names.map((name) => Number.parseInt(name.slice(1), 10)).toSorted((a, b) => a - b)
  }

  read(version: number): Map<string, Golden> {
    const text = this.versions.includes(version) ? readFileSync(this.file(version), 'utf8') : ''
    const blocks = text.split(/^# /m).slice(1)
    return new Map(
      blocks.map((block) => {
        const [name = '', json = '', ...dump] = block.trimEnd().split('\n')
        return [name, { value: JSON.parse(json) as unknown, bytes: parseHexDump(dump) }]
      }),
    )
  }

  /** Records a version that has no file yet, or the new samples of an extensible format. Never changes a recorded sample. */
  record({ version, samples, isExtensible = false }: Format): void {
    if (this.versions.includes(version) && !isExtensible) return

    const recorded = this.read(version)
    const block = (sample: Sample): string =>
      `# ${sample.name}\n${JSON.stringify(plain(sample.value))}\n${hexDump(sample.encode(version))}\n\n`
    const blocks = samples.filter(({ name }) => !recorded.has(name)).map(block)

    mkdirSync(this.folder, { recursive: true })
    appendFileSync(this.file(version), blocks.join(''))
  }

  private file(version: number): string {
    return join(this.folder, `v${version}.txt`)
  }
}
