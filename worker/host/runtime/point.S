/* What a point of preemption calls (gcc_points.cc), with its address and its gate on the stack. To the code around it
   nothing has happened: every register but the flags and the x87's is kept. */
.text
.globl warpsmith_point
.type warpsmith_point, @function
warpsmith_point:
  pushq %rbp
  movq %rsp, %rbp
.irp register, rax, rcx, rdx, rsi, rdi, r8, r9, r10, r11
  pushq %\register
.endr
  subq $512, %rsp
  andq $-32, %rsp
  movq 16(%rbp), %rdi
  movq 24(%rbp), %rsi

.macro call_keeping move, vector
.irp n, 0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15
  \move %\vector\n, 32 * \n(%rsp)
.endr
.ifc \vector, ymm
  vzeroupper
.endif
  call warpsmith_at_point
.irp n, 0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15
  \move 32 * \n(%rsp), %\vector\n
.endr
.endm
  cmpb $0, warpsmith_has_avx(%rip)
  je 1f
  call_keeping vmovaps, ymm
  jmp 2f
1:
  call_keeping movaps, xmm
2:
  leaq -72(%rbp), %rsp
.irp register, r11, r10, r9, r8, rdi, rsi, rdx, rcx, rax
  popq %\register
.endr
  popq %rbp
  ret
.size warpsmith_point, . - warpsmith_point
.section .note.GNU-stack, "", @progbits
