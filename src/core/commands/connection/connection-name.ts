/** Checks the name of a client or library. Redis accepts printable ASCII without spaces. */
export function isClientName(name: string): boolean {
  return /^[!-~]*$/.test(name)
}
