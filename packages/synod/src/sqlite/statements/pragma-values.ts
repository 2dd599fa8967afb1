/** Reads a switch as SQLite does, which takes every word that it does not know as "off", and so every negative number. */
export function isOn(value: string): boolean {
  if (!/^\d/.test(value)) return /^(on|yes|true)$/i.test(value)

  // SQLite keeps only the lowest byte of a number, and takes one beyond 32 bits for 0.
  const number = integerOf(value)
  return number < 2n ** 31n && number % 256n !== 0n
}

/** Reads the integer at the beginning of a value, or 0 if there is none. */
export function integerOf(value: string): bigint {
  return BigInt(/^\+?(0x[\da-f]+|-?\d+)/i.exec(value)?.[1] ?? 0)
}
