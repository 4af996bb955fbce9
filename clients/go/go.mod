module mpcomm

go 1.19
