// Reads the fields of an administrator's request. Each function throws `Rejected` if its field is invalid.

import { Rejected } from '../../core/index.ts'

export type Fields = Readonly<Record<string, unknown>>

export function fieldsOf(input: unknown): Fields {
  return typeof input === 'object' ? { ...input } : {}
}

export function stringField(fields: Fields, name: string): string {
  const value = fields[name]
  if (typeof value !== 'string') throw new Rejected(`${name} must be a string`, { code: 'malformed' })
  return value
}

export function positiveField(fields: Fields, name: string): number {
  const value = fields[name]
  const isPositive = typeof value === 'number' && value > 0
  if (!isPositive) throw new Rejected(`${name} must be a positive number`, { code: 'malformed' })
  return value
}
