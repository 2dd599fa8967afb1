export function isPrefixOf(list: readonly number[], whole: readonly number[]): boolean {
  return list.every((value, i) => value === whole[i])
}
